/** Brings an entry of the registry up to date: a new group becomes ready, and a tombstone ends once no node is awaited. */
import type { RegistryEntry } from "../../model/RegistryEntry.ts"
import { isBootstrapping } from "../../state/core/ClusterState.ts"
import { groupPhase } from "../../state/core/groupPhase.ts"
import type { GroupSnapshot } from "../../state/core/groupStatus.ts"
import { awaitedBy } from "../../state/core/tombstones.ts"
import { correctSpec } from "./correctSpec.ts"

/** Returns the same entry if nothing has changed. */
export const followEntry = (entry: RegistryEntry, { cluster, status }: GroupSnapshot): RegistryEntry => {
  const isHosts = status.registered === undefined && status.wanted !== undefined
  if (isHosts || isBootstrapping(status.group, cluster)) return entry
  const group =
    entry.group?.founding !== undefined && groupPhase(status, cluster) === "Ready"
      ? { ...entry.group, founding: undefined }
      : correctSpec(entry.group, { cluster, status })
  const before = entry.deletions ?? []
  const after = before.flatMap((tombstone) => {
    const nodes = awaitedBy(tombstone, status.group, cluster)
    if (nodes.length === 0) return []
    return nodes.join() === tombstone.nodes.join() ? tombstone : { ...tombstone, nodes }
  })
  const isUnchanged = group === entry.group && before.every((tombstone, index) => tombstone === after[index])
  return isUnchanged ? entry : { group, deletions: after.length === 0 ? undefined : after }
}

/** A first replica that has just started needs this long to be seen with a leader. */
export const stallMillis = 15_000
