/** Whether members may stop, as lines for people. */
import { listed } from "../../core/listed.ts"
import type { StopAnswer } from "../../runtime/engines/core/okToStop.ts"
import { noteLines, problemLines } from "./describeProblems.ts"
import type { Paint } from "./output.ts"
import { printable } from "./table.ts"

/** The answer, and below it the reasons. */
export const describeStop = (
  { isOk, members, notes, reasons }: StopAnswer,
  paint: Paint
): ReadonlyArray<string> => [
  `${isOk ? paint.good("ok") : paint.bad("not ok")} to stop ${printable(listed(members))}`,
  ...problemLines(reasons.map(printable), paint),
  ...noteLines(notes, paint)
]
