/** Lays a failure out for people: the symptom, and below it the cause and the remedy on lines of their own. */
import type { Finding } from "@coterie/election"

/** Our sentences read "symptom: cause; remedy". What stands in parentheses is an engine's own message, and stays whole. */
const clausesOf = (sentence: string): ReadonlyArray<string> =>
  sentence
    .split(/; (?![^(]*\))/)
    .flatMap((clause, index) => (index === 0 ? clause.split(/: (?![^(]*\))/) : [clause]))
    .filter((clause) => clause !== "")

/** A finding as `check` shows it, without indentation. */
export const findingLines = ({ code, command, remedy, summary }: Finding): ReadonlyArray<string> => [
  `${summary} [${code}]`,
  ...(remedy === undefined ? [] : command === undefined ? [remedy] : [`${remedy}:`, `  ${command}`])
]

/** Whether the sentence names the finding as a cause. */
export const quotes = (sentence: string, { summary }: Finding): boolean => sentence.includes(summary)

/** A sentence that quotes one of the findings gets that finding's code and remedy. */
export const failureLines = (sentence: string, findings: ReadonlyArray<Finding>): ReadonlyArray<string> => {
  const finding = findings.find((one) => quotes(sentence, one))
  const [before = "", ...after] = finding === undefined ? [sentence] : sentence.split(finding.summary)
  return [
    ...clausesOf(before),
    ...(finding === undefined ? [] : findingLines(finding)),
    ...clausesOf(after.join("").replace(finding?.remedy ?? "", ""))
  ].map((line, index) => (index === 0 ? line : `  ${line}`))
}
