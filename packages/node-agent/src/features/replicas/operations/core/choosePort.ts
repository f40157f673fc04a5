/** Says which port a group may have, and which one it gets by default. */
import { listed } from "@coterie/election/rules"

import { keepsMajority } from "../../model/core/identity.ts"
import type { ClusterStatus } from "../../scheduler/core/Round.ts"
import { type ClusterState, replicasIn, responds } from "../../state/core/ClusterState.ts"
import { type CoordinatedGroup, groupStatusOf } from "../../state/core/groupStatus.ts"
import { awaitedBy, hasLeftForGood, holdersOf } from "../../state/core/tombstones.ts"

const livingNodes = ({ nodes }: ClusterState) =>
  [...nodes.values()].filter(({ isListed, state }) => isListed && state !== "dead")

/** Why these nodes cannot give any group a port. */
export const whyNoPorts = (
  nodes: ReadonlyArray<{ readonly id: string; readonly forwarder?: { readonly address: string } | undefined }>
): string | undefined => {
  const byAddress = Map.groupBy(nodes, ({ forwarder }) => forwarder?.address)
  const names = (some: typeof nodes) => listed(some.map(({ id }) => id).toSorted())
  const lacking = byAddress.get(undefined)
  const sharing = [...byAddress.values()].find(({ length }) => length > 1)
  if (lacking !== undefined) return `a group's port needs an agent with replicas.host on ${names(lacking)}`
  return sharing && `${names(sharing)} have the same address, so they cannot listen at the same port`
}

/** For each port that the group cannot have, what has it. `claimed` has the ports of the registry, by group. */
export const portHolders = (
  group: string,
  claimed: ReadonlyArray<readonly [string, number]>,
  cluster: ClusterState
): ReadonlyMap<number, string> => {
  const { nodes } = cluster
  const holders = new Map(portsOfDeleted(cluster))
  for (const { forwarder, id } of nodes.values())
    for (const port of forwarder?.agentPorts ?? []) holders.set(port, `the agent on ${id}`)
  const registered = new Set([group, ...claimed.map(([name]) => name)])
  for (const replica of [...nodes.values()].flatMap(replicasIn)) {
    for (const address of [replica.url, replica.peerAddress])
      holders.set(Number(/:(\d+)\/?$/.exec(address)?.[1]), `a replica of ${replica.group} on ${replica.node}`)
    if (replica.record?.port !== undefined && !registered.has(replica.group))
      holders.set(replica.record.port, `group ${replica.group}`)
  }
  for (const [name, port] of claimed) if (name !== group) holders.set(port, `group ${name}`)
  return holders
}

/** A node that has missed a deletion still serves the old data, even to the clients of a new group of that name. */
const portsOfDeleted = (cluster: ClusterState) =>
  [...(cluster.entries ?? [])].flatMap(([group, { deletions = [] }]) =>
    deletions.flatMap((tombstone) => {
      const node = awaitedBy(tombstone, group, cluster).find((id) => !responds(cluster.nodes.get(id)))
      const holder = `the deleted group ${group}, until ${node} returns or is decommissioned`
      return node === undefined || tombstone.port === undefined ? [] : [[tombstone.port, holder] as const]
    })
  )

/**
 * A node that has missed a change of another group's port still serves that group at the old port, and clients would
 * write to the wrong one.
 */
export const whyNotFreedYet = (group: string, cluster: ClusterState): string | undefined => {
  for (const [other, entry] of cluster.entries ?? []) {
    if (other === group || (entry.group?.revision ?? 0) === 0) continue
    const node = holdersOf(groupStatusOf(other, cluster), cluster).find(
      (id) => !responds(cluster.nodes.get(id)) && !hasLeftForGood(id, cluster)
    )
    if (node !== undefined) return `${node} does not respond, and may still serve group ${other} there`
  }
  return undefined
}

/** The ports that all nodes allow. Undefined if there are none. */
export const commonRange = (cluster: ClusterState) => {
  const nodes = livingNodes(cluster).filter(responds)
  if (nodes.length === 0 || whyNoPorts(nodes) !== undefined) return undefined
  const ranges = nodes.flatMap(({ forwarder }) => forwarder?.range ?? [])
  const first = Math.max(...ranges.map((range) => range.first))
  const last = Math.min(...ranges.map((range) => range.last))
  return first <= last ? { first, last } : undefined
}

/** The highest port that no group has had, or else the one that was freed first. */
export const defaultPort = (
  { first, last }: { readonly first: number; readonly last: number },
  holders: ReadonlyMap<number, string>,
  freed: ReadonlyArray<number>
): number | undefined => {
  const used = new Set(freed)
  for (let port = last; port >= first; port--) if (!holders.has(port) && !used.has(port)) return port
  return freed.find((port) => port >= first && port <= last && !holders.has(port))
}

/**
 * A registry may have lost the port, so a majority of the voters must show that the group has none. An unreachable
 * agent may be an old one.
 */
export const needsPort = ({ identity, registered, replicas }: CoordinatedGroup, cluster: ClusterState): boolean =>
  registered !== undefined &&
  registered.port === undefined &&
  identity !== undefined &&
  livingNodes(cluster).every(({ forwarder }) => forwarder !== undefined) &&
  replicas.every(({ record }) => record?.port === undefined) &&
  keepsMajority(
    identity.voters,
    replicas.map(({ name }) => name)
  )

export const groupsWithoutPort = (cluster: ClusterStatus): ReadonlyArray<string> =>
  commonRange(cluster) === undefined
    ? []
    : [...cluster.groups.values()].filter((status) => needsPort(status, cluster)).map(({ group }) => group)
