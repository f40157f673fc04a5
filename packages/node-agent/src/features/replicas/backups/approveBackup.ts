/**
 * Decides whether a backup that has just been written may appear. The inspection comes after it, so it covers all that
 * the file holds.
 */
import type { EngineReading } from "@coterie/election"
import { Effect, Result } from "effect"

import { DataDamaged, Refused } from "../../../hosting/replicaFailure.ts"
import { isClean, isCorruptEverywhere, isOutvoted } from "../health/core/judgeData.ts"
import type { InspectingNode } from "../health/Inspector.ts"
import { markReported } from "../health/watchDamage.ts"
import type { ReportedReplica } from "../model/core/lifecycle/ReplicaState.ts"
import { markOf } from "../model/core/marks.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"

/**
 * Replicas copy each other's pages, and an inspection checks only small files. So another node must have a backup
 * without the fault.
 */
const isOwnFault = Effect.fnUntraced(function* (
  { group, node, spec }: ReportedReplica,
  reading: EngineReading | undefined,
  backupsOf: NodeCalls["backupsOf"]
) {
  if (reading !== undefined && isCorruptEverywhere(reading)) return false
  const { backups } = yield* backupsOf(group)
  return backups.some((one) => one.id === spec?.id && one.node !== node && one.isChecked === true)
})

const votersOf = ({ record }: ReportedReplica) => record?.identity?.voters ?? []

const faultsOf = ({ host }: LocalNode) => Effect.orElseSucceed(host.diskFaults ?? Effect.undefined, () => undefined)

export const timesFullOf = (node: LocalNode) => Effect.map(faultsOf(node), (disk) => disk?.timesFull)

/**
 * Fails if the file must go. A check that cannot run never stops all backups of a group. `timesFull` is from before the
 * backup.
 */
export const approveBackup = Effect.fnUntraced(function* (
  node: InspectingNode,
  replica: ReportedReplica,
  { damage, unchecked }: { readonly damage?: string; readonly unchecked?: string },
  { backupsOf, timesFull }: Pick<NodeCalls, "backupsOf"> & { readonly timesFull: number | undefined }
) {
  const { engine, inspector, marks } = node
  const result = yield* Effect.result(inspector.inspect(replica.group))
  const reading = Result.getOrUndefined(result)
  if (damage !== undefined && (yield* isOwnFault(replica, reading, backupsOf)))
    yield* inspector.mark({ ...replica, reason: damage }, reading)
  // The host may know of damage that the agent's next poll has yet to mark.
  yield* markReported(node, (yield* faultsOf(node))?.damaged)
  const reason = damage ?? markOf(marks.current(), replica)?.reason
  if (reason !== undefined) return yield* new DataDamaged({ message: `the replica is damaged: ${reason}` })
  if (engine.session().inspect === undefined) return { unchecked }
  if (isOutvoted(replica, votersOf(replica), marks.current()))
    return yield* new DataDamaged({
      message: "the replica may be damaged: its data differs from that of the majority"
    })
  if (reading !== undefined && isClean(reading, replica.group, marks.current()))
    return { unchecked, isVerified: unchecked === undefined }
  // The file may lack a write that the replica skipped just before its host saw the full disk.
  if (timesFull !== undefined && timesFull !== (yield* Effect.delay(timesFullOf(node), "1 second")))
    return yield* new Refused({
      message: "the replica's disk was full, and no comparison has shown that it lost no write"
    })
  return Result.isFailure(result)
    ? { unchecked: `cannot inspect its group: ${result.failure.message}` }
    : { unchecked, isVerified: false }
})
