/** Troubles as lines for people. */
import type { Paint } from "./output.ts"

/** One line for each trouble. An agent of an earlier release may report none. */
export const problemLines = (
  problems: ReadonlyArray<string> | undefined,
  paint: Paint
): ReadonlyArray<string> => (problems ?? []).map((problem) => `${paint.bad("!")} ${problem}`)
