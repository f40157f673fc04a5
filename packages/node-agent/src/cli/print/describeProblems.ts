/** Problems as lines for people. */
import type { Finding, Unchecked } from "@coterie/election"

import { bySentence } from "../../core/sentencesOf.ts"
import type { Paint } from "./output.ts"
import { printable } from "./table.ts"

/** One line for each problem. One that is among the `findings` gets its code, and its remedy below. */
export const problemLines = (
  problems: ReadonlyArray<string> | undefined,
  paint: Paint,
  findings: ReadonlyArray<Finding> = []
): ReadonlyArray<string> => prefixed(paint.bad("!"), problems ?? [], findings, paint)

/** The same for what is only worth knowing. */
export const noteLines = (
  notes: ReadonlyArray<string> | undefined,
  paint: Paint,
  findings: ReadonlyArray<Finding> = []
): ReadonlyArray<string> => prefixed(paint.weak("note:"), notes ?? [], findings, paint)

const prefixed = (
  prefix: string,
  sentences: ReadonlyArray<string>,
  findings: ReadonlyArray<Finding>,
  paint: Paint
): ReadonlyArray<string> => {
  const known = bySentence(findings)
  return sentences.flatMap((sentence) => {
    const finding = known.get(sentence)
    if (finding === undefined) return `${prefix} ${printable(sentence)}`
    const { code, command, remedy, source, summary } = finding
    return [
      `${prefix} ${summary} ${paint.weak(`[${code}${source === undefined ? "" : `:${source}`}]`)}`,
      ...(remedy === undefined ? [] : [`  ${remedy}${command === undefined ? "" : ":"}`]),
      ...(command === undefined ? [] : [`    ${command}`])
    ].map(printable)
  })
}

/** One line for each thing that could not be checked. What is never checked shows only with `isVerbose`. */
export const uncheckedLines = (
  unchecked: ReadonlyArray<Unchecked> | undefined,
  paint: Paint,
  isVerbose: boolean
): ReadonlyArray<string> => [
  ...new Set(
    (unchecked ?? [])
      .filter(({ isLimit }) => isVerbose || isLimit !== true)
      .map(({ needs, what }) => `${paint.weak("not checked:")} ${printable(`${what}; that needs ${needs}`)}`)
  )
]
