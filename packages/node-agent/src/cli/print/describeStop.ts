/** Whether members may stop, as lines for people. */
import { listed } from "@coterie/election/rules"

import type { StopAnswer } from "../../runtime/engines/core/answerStop.ts"
import { noteLines, problemLines, uncheckedLines } from "./describeProblems.ts"
import type { Paint } from "./output.ts"
import { printable } from "./table.ts"

/** The answer, and below it the reasons. */
export const describeStop = (
  { isOk, members, notes, reasons, unchecked = [] }: StopAnswer,
  paint: Paint,
  isVerbose: boolean
): ReadonlyArray<string> => [
  `${isOk ? paint.good("ok") : paint.bad("not ok")} to stop ${printable(listed(members))}`,
  ...problemLines(reasons, paint),
  // The notes end with a sentence for each thing that was not checked.
  ...noteLines(notes.slice(0, notes.length - unchecked.length), paint),
  ...uncheckedLines(unchecked, paint, isVerbose)
]
