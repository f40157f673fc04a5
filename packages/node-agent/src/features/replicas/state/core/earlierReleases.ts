/** What the coordinator needs only for the agents of earlier releases, and for the registries that they have written. */
import { withId } from "../../model/core/groupIds.ts"
import { voidedIdsOf, withVoidedIds } from "../../model/core/lifecycle/codec.ts"
import { type ReportedReplica, votersKnownTo } from "../../model/core/lifecycle/ReplicaState.ts"
import type { StepReply } from "../../model/nodeCalls.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import type { NodeStatus } from "./ClusterState.ts"
import type { CoordinatedGroup } from "./groupStatus.ts"

/** An earlier agent chooses a step without looking for damage. */
export const findsDamage = (node: NodeStatus | undefined): boolean => node?.keepsRecords === true

/** An earlier agent ignores the request for an inspection. */
export const isInspected = ({ members }: StepReply["reading"]): boolean =>
  members.some(({ isCaughtUp }) => isCaughtUp !== undefined)

/** An earlier agent starts a recovery's copy at once, and cannot take it back. */
export const awaitsCommit = (node: NodeStatus | undefined): boolean => node?.copies !== undefined

/** An earlier agent reports every failure of a step as a sentence. */
export const tellsOfRefusal = (failure: string): boolean => failure.includes("refused the credentials")

/** An earlier agent reads no addresses. The hosts list those of their members, and the chain knows the others. */
export const unreadAddresses = (member: string, { identity, replicas }: CoordinatedGroup) =>
  replicas.find(({ name }) => name === member)?.peerAddress ?? identity?.addresses ?? []

/** An earlier agent keeps no record, so the conflict ends when its replica stops. */
export const isUnrecordedRival = (
  { follows, name, record }: ReportedReplica,
  conflicts: CoordinatedGroup["conflicts"]
): boolean => record === undefined && conflicts.has(name) && follows !== undefined

/** Earlier releases recorded no source, so any replica that they have voided may have been one. */
export const mayHaveBeenSource = (replica: ReportedReplica, spec: GroupSpec): boolean =>
  spec.source === undefined && voidedIdsOf(spec).includes(replica.spec?.id ?? "")

/**
 * Earlier releases stored a recovery's id before its copy was built. The latest id whose replicas have run is the
 * group.
 */
export const settleEarlierRecovery = (spec: GroupSpec, { replicas }: CoordinatedGroup): GroupSpec => {
  const hasRun = (id: string) => replicas.some((one) => one.spec?.id === id && votersKnownTo(one) !== undefined)
  if (hasRun(spec.id)) return withVoidedIds(spec, spec.earlier?.ids ?? [])
  const id = spec.earlier?.ids.findLast((one) => !voidedIdsOf(spec).includes(one) && hasRun(one))
  return id === undefined ? spec : withVoidedIds(withId(spec, id, []), voidedIdsOf(spec))
}
