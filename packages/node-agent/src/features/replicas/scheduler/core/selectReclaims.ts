/**
 * Decides which replicas are defragmented now, and which groups' alarms are cleared: one at a time in a group and on a
 * node.
 */
import type { StorageOrder } from "../../model/storageCalls.ts"
import { isBootstrapping } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import type { ClusterStatus, Round } from "./Round.ts"

export type Reclaim = Omit<StorageOrder, "token"> & { readonly node: string }

/** The groups and nodes at which this coordinator has something running. The reports show what an earlier one has begun. */
interface Busy {
  readonly groups: ReadonlySet<string>
  readonly nodes: ReadonlySet<string>
}

/** Groups that refuse writes come first. */
export const selectReclaims = (
  { cluster, policy }: Pick<Round, "cluster" | "policy">,
  busy: Busy
): ReadonlyArray<Reclaim> => {
  const nodes = [...cluster.nodes.values()]
  const isHeld = policy.mode !== "act" || policy.isPaused || policy.unreadable !== undefined
  if (isHeld || nodes.some(({ hasTurn }) => hasTurn)) return []
  // A node that builds a first replica counts on its free disk space.
  const running = nodes.filter(
    ({ founding = [], storage = [] }) => founding.length > 0 || storage.some(({ state }) => state === "running")
  )
  const taken = new Set([...busy.nodes, ...running.map(({ id }) => id)])
  return [...new Set(nodes.flatMap(({ storage = [] }) => storage.map(({ group }) => group)))]
    .flatMap((name) => cluster.groups.get(name) ?? [])
    .filter(({ group, isSettled }) => isSettled && !busy.groups.has(group) && !isBootstrapping(group, cluster))
    .toSorted((one, other) => Number(other.outage !== undefined) - Number(one.outage !== undefined))
    .flatMap((group) => {
      const next = candidatesIn(group, cluster).find(({ node }) => !taken.has(node))
      if (next !== undefined) taken.add(next.node)
      return next ?? []
    })
}

/** Whether a node reports that it is defragmenting a replica of the group. */
export const isDefragmenting = (group: string, { nodes }: ClusterStatus): boolean =>
  [...nodes.values()].some(({ storage = [] }) => storage.some((one) => one.group === group && one.state === "running"))

/** The leader comes last, so that one handover is enough. */
const candidatesIn = ({ group, leader, voters }: CoordinatedGroup, cluster: ClusterStatus): ReadonlyArray<Reclaim> => {
  if (isDefragmenting(group, cluster)) return []
  const all = voters.map(({ name, node = "" }) => {
    const { isDrained = true, storage = [] } = cluster.nodes.get(node) ?? {}
    return {
      name,
      node,
      isDrained,
      state: storage.find((one) => one.group === group && one.name === name)?.state
    }
  })
  if (all.every(({ state }) => state === "roomy"))
    return all.map(({ name, node }) => ({ group, name, node, action: "clearAlarm", successors: [] }))
  const fragmented = all.filter(({ state }) => state === "fragmented")
  const successors = all.toSorted((one, other) => Number(one.isDrained) - Number(other.isDrained))
  return fragmented
    .filter(({ name }) => name !== leader || fragmented.length === 1)
    .map(({ name, node }) => ({
      group,
      name,
      node,
      action: "defragment",
      successors: successors.flatMap((one) => (one.name === name ? [] : one.name))
    }))
}
