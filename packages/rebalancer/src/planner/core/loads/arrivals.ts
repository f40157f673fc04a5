/** Finds the shards that have moved between two rounds. */
import type { Layout } from "../model/layout.ts"

/** Where the copies are in one round. `home` holds indexes into `ids`. */
export interface Owners extends Pick<Layout, "copies" | "home"> {
  readonly ids: ReadonlyArray<string>
}

/** Stands in `home` for a shard that did not exist in that round. */
const newShard = -2

/** The same owners under new shard ids. `oldIds` has each shard's former id, or -1 for a new shard. */
export const renumberOwners = ({ copies, home, ids }: Owners, oldIds: ReadonlyArray<number>): Owners => {
  const renumbered = new Int32Array(oldIds.length * copies).fill(newShard)
  for (const [shard, old] of oldIds.entries())
    if (old >= 0) renumbered.set(home.subarray(old * copies, (old + 1) * copies), shard * copies)
  return { copies, home: renumbered, ids }
}

/** The shards that have a new leader, or a copy on a new node. The order of the followers does not matter. */
export const findMoved = (before: Owners, now: Owners): ReadonlyArray<number> => {
  const isSameNode = nodeMatcher(before.ids, now.ids)
  const wasOn = (shard: number, node: number): boolean => {
    for (let row = shard * before.copies; row < (shard + 1) * before.copies; row++)
      if (isSameNode(before.home[row]!, node)) return true
    return false
  }
  const moved: Array<number> = []
  for (let shard = 0; shard * now.copies < now.home.length; shard++) {
    const leader = before.home[shard * before.copies]!
    let hasStayed = isSameNode(leader, now.home[shard * now.copies]!)
    for (let row = shard * now.copies + 1; row < (shard + 1) * now.copies; row++)
      hasStayed &&= now.home[row]! < 0 || wasOn(shard, now.home[row]!)
    if (!hasStayed && leader !== newShard) moved.push(shard)
  }
  return moved
}

/** Returns whether an index into `oldIds` and an index into `newIds` mean the same node. */
const nodeMatcher = (
  oldIds: ReadonlyArray<string>,
  newIds: ReadonlyArray<string>
): ((before: number, now: number) => boolean) => {
  if (oldIds.length === newIds.length && oldIds.every((id, index) => id === newIds[index]))
    return (before, now) => before === now
  const known = new Set(oldIds)
  const listed = new Set(newIds)
  const isGone = oldIds.map((id) => !listed.has(id))
  const isNew = newIds.map((id) => !known.has(id))
  // Redis names no shards, so a node's id there changes when a replica joins it. Its shards have not moved.
  return (before, now) => oldIds[before] === newIds[now] || (isGone[before] === true && isNew[now] === true)
}
