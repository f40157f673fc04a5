/** Reads the recoveries in a registry that an earlier release has stored. */
import { withId } from "../../model/core/groupIds.ts"
import { voidedIdsOf, withVoidedIds } from "../../model/core/lifecycle/codec.ts"
import { type ReportedReplica, votersKnownTo } from "../../model/core/lifecycle/ReplicaState.ts"
import type { GroupSpec } from "../../model/RegistryEntry.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"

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
