/** Decides whether a node's disk has room for a replica, and which replicas must leave a disk that is nearly full. */
import { isKept } from "../../model/core/lifecycle/ReplicaState.ts"
import type { NodeStatus } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { excessOf } from "../../state/core/hostFaults.ts"

/** A node gets a replica only if its disk is then at most this full. */
const takeUpTo = 0.9

/** A replica that only keeps old data neither moves nor says how large its group is. */
const inUse = ({ replicas, states }: CoordinatedGroup) => replicas.filter(({ name }) => !isKept(states.get(name)))

/** A new replica grows as large as the group's largest. 0 if no host reports a size. */
export const sizeOf = (group: CoordinatedGroup): number =>
  Math.max(0, ...inUse(group).map(({ sizeBytes = 0 }) => sizeBytes))

const sizeOn = (group: CoordinatedGroup, node: string): number =>
  Math.max(0, ...inUse(group).flatMap((replica) => (replica.node === node ? (replica.sizeBytes ?? 0) : [])))

/** A move that is running, or whose first step is. */
export interface OpenMove {
  readonly group: CoordinatedGroup
  readonly from: string | undefined
  readonly to: string
}

/**
 * By node, the bytes that it may still be given. What running moves have yet to copy counts as used, and what they will
 * free does not count.
 */
export const roomOf = (
  nodes: ReadonlyMap<string, NodeStatus>,
  moves: ReadonlyArray<OpenMove>
): ReadonlyMap<string, number> => {
  const room = new Map<string, number>()
  for (const { disk, id } of nodes.values())
    if (disk !== undefined) room.set(id, disk.freeBytes - (1 - takeUpTo) * disk.totalBytes)
  for (const { group, to } of moves) {
    const left = room.get(to)
    // An older replica of the group on that node is no part of the copy.
    const copied = group.replicas.find(({ name }) => name === group.moves[0]?.name)?.sizeBytes ?? 0
    if (left !== undefined) room.set(to, left - (sizeOf(group) - copied))
  }
  return room
}

/**
 * The next replica to leave a nearly full node: the smallest that is enough, or else the largest. `mayGo` are those
 * that another node can take. They leave one at a time, and each is deleted before the disk is judged again. A replica
 * of unknown size stays: it would seem to fit again, and come back.
 */
export const groupToShed = (
  node: NodeStatus,
  groups: ReadonlyArray<CoordinatedGroup>,
  mayGo: (group: CoordinatedGroup) => boolean
): CoordinatedGroup | undefined => {
  const { id, state } = node
  const excess = excessOf(node)
  if (excess <= 0 || state !== "up") return undefined
  if (groups.some(({ states, strays }) => strays.some((one) => one.node === id && !isKept(states.get(one.name)))))
    return undefined
  const smallestFirst = groups
    .filter((group) => group.voters.some((one) => one.node === id) && sizeOf(group) > 0 && mayGo(group))
    .toSorted((one, other) => sizeOn(one, id) - sizeOn(other, id))
  return smallestFirst.find((group) => sizeOn(group, id) >= excess) ?? smallestFirst.at(-1)
}

/** Such as "82% full". */
export const sayDisk = ({ freeBytes, totalBytes }: NonNullable<NodeStatus["disk"]>): string =>
  `${Math.round(100 * (1 - freeBytes / totalBytes))}% full`

export const takeUpToPercent = 100 * takeUpTo
