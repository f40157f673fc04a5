/** Problems as lines for people. */
import type { Paint } from "./output.ts"
import { printable } from "./table.ts"

/** One line for each problem. An agent of an earlier release may report none. */
export const problemLines = (
  problems: ReadonlyArray<string> | undefined,
  paint: Paint
): ReadonlyArray<string> => (problems ?? []).map((problem) => `${paint.bad("!")} ${problem}`)

/** One line for each thing that is only worth knowing. */
export const noteLines = (notes: ReadonlyArray<string> | undefined, paint: Paint): ReadonlyArray<string> =>
  (notes ?? []).map((note) => `${paint.weak("note:")} ${printable(note)}`)
