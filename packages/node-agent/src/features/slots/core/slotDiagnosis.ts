/** When a problem of the slots is new, and when it is over. */
import type { Finding } from "@coterie/election"

import { rowsOf, type ShardRow } from "../../../engines/valkey/health/core/clusterTable.ts"
import type { Diagnosis } from "../../../runtime/status/ProblemSource.ts"

/** Why slots cannot move, and which primaries cannot take any. */
export interface SlotSentences {
  readonly blockedMoves: string | undefined
  readonly waits: ReadonlyArray<string>
}

/** Blocked moves are one problem until slots can move again, although its details may name another server each time. */
export const slotDiagnosis = ({ blockedMoves, waits }: SlotSentences): Diagnosis => {
  const problems = [
    ...(blockedMoves === undefined ? [] : [{ sentence: blockedMoves, faults: ["blockedMoves"] }]),
    ...waits.filter((sentence) => sentence !== blockedMoves).map((sentence) => ({ sentence, faults: [] }))
  ]
  return { problems, faults: new Set(problems.flatMap(({ faults }) => faults)) }
}

/** Whether the cluster's own findings say why no slot can move: slots are open, or a server refuses the agent. */
export const explainsBlockedMoves = (
  table: ReadonlyArray<ShardRow>,
  findings: ReadonlyArray<Finding>
): boolean =>
  findings.some(({ code }) => code === "valkey.openSlots") ||
  table.flatMap(rowsOf).some(({ failure }) => failure?.isRefusal === true)
