/** Whether members may stop, as lines for people. */
import { listed } from "@coterie/election/rules"

import { noteLines, problemLines, uncheckedLines } from "../../cli/print/describeProblems.ts"
import type { Paint } from "../../cli/print/output.ts"
import { printable } from "../../cli/print/table.ts"
import type { StopAnswer } from "../../engines/core/answerStop.ts"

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
