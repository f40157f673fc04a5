/** Finds the nodes that a deletion still waits for, and hides the replicas that it applies to. */
import { union } from "../../model/core/groupIds.ts"
import { deletedIdsOf, hasTombstone } from "../../model/core/lifecycle/endedIds.ts"
import type { RegistryEntry, Tombstone } from "../../model/RegistryEntry.ts"
import { type ClusterState, type GroupReport, isGivenUp, nodeOfMember, type NodeStatus } from "./ClusterState.ts"
import type { CoordinatedGroup } from "./groupStatus.ts"

/** Hides the replicas that must go, so that a successor under the same name never meets them. */
export const withoutDeleted = (
  node: NodeStatus,
  deleting: ReadonlyArray<readonly [group: string, deletions: ReadonlyArray<Tombstone>]>
): NodeStatus => {
  const affected = deleting.flatMap(([group, deletions]) => {
    const groupReport = node.groupReports.get(group)
    const ids = deletedIdsOf(deletions)
    const names = (groupReport?.replicas ?? []).filter((one) => hasTombstone(one, ids)).map(({ name }) => name)
    return groupReport === undefined || names.length === 0 ? [] : [[group, withoutNames(names, groupReport)] as const]
  })
  if (affected.length === 0) return node
  const groupReports = new Map([...node.groupReports, ...affected])
  return { ...node, groupReports, deleting: new Set(affected.map(([group]) => group)) }
}

const withoutNames = (names: ReadonlyArray<string>, groupReport: GroupReport): GroupReport => {
  const others = <A extends { readonly name: string }>(all: ReadonlyArray<A>) =>
    all.filter(({ name }) => !names.includes(name))
  const replicas = others(groupReport.replicas)
  const admitted = replicas.length === 0 ? [] : groupReport.admitted
  return { replicas, admitted, intents: others(groupReport.intents), records: others(groupReport.records) }
}

/** The nodes that have, or may still have, a replica of the group. */
export const holdersOf = ({ latestIdentity, replicas }: CoordinatedGroup, { nodes }: ClusterState) => {
  const { members = [], removed = [] } = latestIdentity ?? {}
  const names = [...members, ...removed.map(({ name }) => name)]
  return union(
    replicas.map(({ node }) => node),
    names.flatMap((name) => nodeOfMember(name, nodes) ?? [])
  )
}

/** A group remembers its former nodes for longer than the agents remember their decommissions. */
export const hasLeftForGood = (node: string, cluster: ClusterState): boolean =>
  isGivenUp(node, cluster) || cluster.nodes.get(node)?.isTakenOut === true

/** The nodes that have neither obeyed the deletion nor left for good. */
export const awaitedBy = (tombstone: Tombstone, group: string, cluster: ClusterState) => {
  const { nodes } = cluster
  const mayHold = (id: string) => nodes.get(id)?.state !== "up" && !hasLeftForGood(id, cluster)
  const holders = [...nodes.values()].filter(({ deleting }) => deleting?.has(group) === true)
  return union(
    tombstone.nodes.filter(mayHold),
    holders.map(({ id }) => id)
  )
}

/** The nodes on which a deleted group of this name could still serve; empty if the name is free. */
export const nameHeldBy = (group: string, { deletions = [] }: RegistryEntry, cluster: ClusterState) =>
  deletions.flatMap((tombstone) => {
    const left = awaitedBy(tombstone, group, cluster).filter((node) => tombstone.voters.includes(node))
    return 2 * left.length < tombstone.voters.length ? [] : left
  })
