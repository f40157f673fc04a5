/** Problems as lines for people. */
import type { Unchecked } from "@coterie/election"

import type { Paint } from "./output.ts"
import { printable } from "./table.ts"

/** One line for each problem. An agent of an earlier release may report none. */
export const problemLines = (
  problems: ReadonlyArray<string> | undefined,
  paint: Paint
): ReadonlyArray<string> => (problems ?? []).map((problem) => `${paint.bad("!")} ${printable(problem)}`)

/** One line for each thing that is only worth knowing. */
export const noteLines = (notes: ReadonlyArray<string> | undefined, paint: Paint): ReadonlyArray<string> =>
  (notes ?? []).map((note) => `${paint.weak("note:")} ${printable(note)}`)

/** One line for each thing that could not be checked. */
export const uncheckedLines = (
  unchecked: ReadonlyArray<Unchecked> | undefined,
  paint: Paint
): ReadonlyArray<string> =>
  (unchecked ?? []).map(
    ({ needs, what }) => `${paint.weak("not checked:")} ${printable(`${what}; that needs ${needs}`)}`
  )
