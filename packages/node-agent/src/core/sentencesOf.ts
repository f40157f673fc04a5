/** Findings as the lists of sentences that reports carry. */
import type { Finding } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

/** A finding as one sentence of a report. */
export const sentenceOf = ({ command, remedy, summary }: Finding): string =>
  `${summary}${remedy === undefined ? "" : `; ${remedy}`}${command === undefined ? "" : `: ${command}`}`

/** The findings by the sentence that stands for each. */
export const bySentence = (findings: ReadonlyArray<Finding>): ReadonlyMap<string, Finding> =>
  new Map(findings.map((finding) => [sentenceOf(finding), finding]))

/** Outages and problems are `problems`. A last note counts the `muted` findings. */
export const sentencesOf = (findings: ReadonlyArray<Finding>, muted: ReadonlyArray<Finding> = []) => ({
  problems: findings.filter(({ level }) => level !== "note").map(sentenceOf),
  notes: [
    ...findings.filter(({ level }) => level === "note").map(sentenceOf),
    ...(muted.length === 0 ? [] : [countMuted(muted)])
  ]
})

const countMuted = (muted: ReadonlyArray<Finding>): string =>
  `${muted.length} ${muted.length === 1 ? "finding is" : "findings are"} muted: ${fewOf([...new Set(muted.map(({ code }) => code))])}`
