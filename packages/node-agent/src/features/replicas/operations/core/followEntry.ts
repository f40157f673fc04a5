/** Brings an entry of the registry up to date: a new group becomes ready, and a tombstone ends once no node is awaited. */
import { hasUnsettledRecovery } from "../../model/core/lifecycle/codec.ts"
import type { GroupSpec, RegistryEntry } from "../../model/RegistryEntry.ts"
import { isBootstrapping } from "../../state/core/ClusterState.ts"
import { groupPhase } from "../../state/core/groupPhase.ts"
import type { GroupSnapshot } from "../../state/core/groupStatus.ts"
import { awaitedBy } from "../../state/core/tombstones.ts"
import { withSuspension } from "../../tenants/core/limits.ts"
import { correctSpec } from "./correctSpec.ts"
import { settleEarlierRecovery } from "./earlierRecoveries.ts"

/** Returns the same entry if nothing has changed. */
export const followEntry = (entry: RegistryEntry, { cluster, status }: GroupSnapshot): RegistryEntry => {
  const isHosts = status.registered === undefined && status.wanted !== undefined
  if (isHosts || isBootstrapping(status.group, cluster)) return entry
  const group = followSpec(entry.group, { cluster, status })
  const before = entry.deletions ?? []
  const after = before.flatMap((tombstone) => {
    const nodes = awaitedBy(tombstone, status.group, cluster)
    if (nodes.length === 0) return []
    return nodes.join() === tombstone.nodes.join() ? tombstone : { ...tombstone, nodes }
  })
  const isUnchanged = group === entry.group && before.every((tombstone, index) => tombstone === after[index])
  return isUnchanged ? entry : { group, deletions: after.length === 0 ? undefined : after }
}

const followSpec = (spec: GroupSpec | undefined, { cluster, status }: GroupSnapshot) => {
  if (spec !== undefined && hasUnsettledRecovery(spec)) return settleEarlierRecovery(spec, status)
  const hasBecomeReady = spec?.founding !== undefined && groupPhase(status, cluster) === "Ready"
  if (hasBecomeReady) return { ...spec, founding: undefined }
  const corrected = correctSpec(spec, { cluster, status })
  return corrected !== undefined && corrected === spec && spec.founding === undefined
    ? withSuspension(spec, status)
    : corrected
}

/** A first replica that has just started needs this long to be seen with a leader. */
export const stallMillis = 15_000
