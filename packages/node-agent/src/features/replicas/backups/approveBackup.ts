/** Decides whether a backup that has just been written may appear. The inspection comes after it, so it covers all that the file holds. */
import { Effect, Result } from "effect"

import { isCorruptEverywhere, judgeData } from "../health/core/judgeData.ts"
import { type InspectingNode, isOverruled } from "../health/Inspector.ts"
import { markOf } from "../model/core/marks.ts"
import type { Named } from "../model/core/membershipRecord.ts"

/** Fails with a sentence if the file must go. A check that cannot run stops no backup. */
export const approveBackup = Effect.fnUntraced(function* (
  { engine, inspector, marks }: InspectingNode,
  replica: Named,
  { damage, unchecked }: { readonly damage?: string; readonly unchecked?: string }
) {
  const result = yield* Effect.result(inspector.inspect(replica.group))
  const reading = Result.getOrUndefined(result)
  if (damage !== undefined && !(reading && isCorruptEverywhere(reading)))
    yield* inspector.mark({ ...replica, reason: damage }, reading)
  const reason = damage ?? markOf(marks.current(), replica)?.reason
  if (reason !== undefined) return yield* Effect.fail(`the replica is damaged: ${reason}`)
  if (engine.session().inspect === undefined) return { unchecked }
  if (Result.isFailure(result)) return { unchecked: `cannot inspect its group: ${result.failure}` }
  const verdict = judgeData(inspector.withHealth(result.success), replica, marks.current())
  if ("reason" in verdict && !isOverruled(marks.current(), replica, reading))
    return yield* Effect.fail(`the replica may be damaged: ${verdict.reason}`)
  return { unchecked, isVerified: unchecked === undefined && verdict._tag === "Clean" }
})
