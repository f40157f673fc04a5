/** Decides whether a backup that has just been written may appear. The inspection comes after it, so it covers all that the file holds. */
import type { EngineReading } from "@coterie/election"
import { Effect, Result } from "effect"

import { DataDamaged, Refused } from "../../../runtime/replicaFailure.ts"
import { isCorruptEverywhere, judgeData } from "../health/core/judgeData.ts"
import { type InspectingNode, isOverruled } from "../health/Inspector.ts"
import { markOf } from "../model/core/marks.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { ReportedReplica } from "../state/core/ClusterState.ts"

/** Its disk was full, so it may have dropped writes, and a voter without that doubt can take the group's backups. */
const shouldDefer = Effect.fnUntraced(function* (
  { host, marks }: InspectingNode,
  { group, name, record }: ReportedReplica
) {
  const disk = yield* Effect.orElseSucceed(host.diskFaults ?? Effect.undefined, () => undefined)
  // A disk that has just been full gets its mark only after two polls.
  if ((disk?.timesFull ?? 0) > 0) yield* Effect.sleep("3 seconds")
  const isDoubted = (voter: string) =>
    (["diskFull", "damaged"] as const).some((kind) => markOf(marks.current(), { group, name: voter }, kind))
  return isDoubted(name) && record?.identity?.voters.every(isDoubted) === false
})

/** Replicas copy each other's pages, and an inspection checks only small files. So another node must have a backup without the fault. */
const isOwnFault = Effect.fnUntraced(function* (
  { group, node, spec }: ReportedReplica,
  reading: EngineReading | undefined,
  backupsOf: NodeCalls["backupsOf"]
) {
  if (reading !== undefined && isCorruptEverywhere(reading)) return false
  const { backups } = yield* backupsOf(group)
  return backups.some((one) => one.id === spec?.id && one.node !== node && one.isChecked === true)
})

/** Fails if the file must go. A check that cannot run never stops all backups of a group. */
export const approveBackup = Effect.fnUntraced(function* (
  node: InspectingNode,
  replica: ReportedReplica,
  { damage, unchecked }: { readonly damage?: string; readonly unchecked?: string },
  { backupsOf }: NodeCalls
) {
  const { engine, inspector, marks } = node
  const result = yield* Effect.result(inspector.inspect(replica.group))
  const reading = Result.getOrUndefined(result)
  if (damage !== undefined && (yield* isOwnFault(replica, reading, backupsOf)))
    yield* inspector.mark({ ...replica, reason: damage }, reading)
  const reason = damage ?? markOf(marks.current(), replica)?.reason
  if (reason !== undefined) return yield* new DataDamaged({ message: `the replica is damaged: ${reason}` })
  if (engine.session().inspect === undefined) return { unchecked }
  const verdict = reading
    ? judgeData(inspector.withHealth(reading), replica, marks.current())
    : ({ _tag: "Unknown" } as const)
  if (verdict._tag === "Unknown" && (yield* shouldDefer(node, replica)))
    return yield* new Refused({
      message: "the replica's disk was full, and no comparison has shown yet that it lost no write"
    })
  if (Result.isFailure(result)) return { unchecked: `cannot inspect its group: ${result.failure.message}` }
  if ("reason" in verdict && !isOverruled(marks.current(), replica, reading))
    return yield* new DataDamaged({ message: `the replica may be damaged: ${verdict.reason}` })
  return { unchecked, isVerified: unchecked === undefined && verdict._tag === "Clean" }
})
