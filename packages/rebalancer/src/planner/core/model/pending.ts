/** Works out where the copies will be when the running moves are done, and how much room those moves need until then. */
import type { ClusterSnapshot, ShardColumns } from "./snapshot.ts"

/** The replicas as they will be when the moves in progress are done. */
export const afterPending = ({ nodes, pending = [], shards }: ClusterSnapshot): Int32Array => {
  if (pending.length === 0) return shards.replicas
  const replicas = shards.replicas.slice()
  const indexes = new Map(nodes.map(({ id }, index) => [id, index]))
  for (const { from, shard, to } of pending) {
    const copies = copiesOf(shards, replicas, shard)
    const target = indexes.get(to)
    if (target === undefined) continue
    const wanted = shards.wanted?.[shard] ?? 0
    const giver = from === undefined ? -1 : copies.indexOf(indexes.get(from) ?? -2)
    if (giver >= 0) finishMove(copies, { giver, target, wanted })
    // A copy is being added, or the copy that it replaces has gone already.
    else if (wanted > 0 || from === undefined) finishAddition(copies, target, wanted)
  }
  return replicas
}

/** One shard's part of `replicas`. */
export const copiesOf = ({ copies }: ShardColumns, replicas: Int32Array, shard: number): Int32Array =>
  replicas.subarray(shard * copies, (shard + 1) * copies)

/** How many copies the shard has in these rows of `width` entries. */
export const countCopies = (replicas: Int32Array, width: number, shard: number): number => {
  let count = 0
  for (let row = shard * width; row < (shard + 1) * width; row++) if (replicas[row]! >= 0) count++
  return count
}

/** A handover between copies exchanges them. A move replaces one, and for a while the shard has both. */
const hasSurplus = (copies: Int32Array, wanted: number): boolean =>
  wanted > 0 && copies.filter((node) => node >= 0).length > wanted

/** Whether a pending move between these nodes only hands the lead over. */
export const handsOver = (shards: ShardColumns, shard: number, ends: ReadonlyArray<number>): boolean => {
  const copies = copiesOf(shards, shards.replicas, shard)
  return ends.every((node) => node >= 0 && copies.includes(node)) && !hasSurplus(copies, shards.wanted?.[shard] ?? 0)
}

const finishAddition = (copies: Int32Array, target: number, wanted: number): void => {
  const isNewOwner = wanted === 0 && (copies[0]! < 0 || copies.length === 1)
  if (isNewOwner) finishMove(copies, { giver: 0, target, wanted })
  else if (!copies.includes(target) && copies.includes(-1)) copies[copies.indexOf(-1)] = target
}

/** Moves one of a shard's copies to the node `target`. `giver` is its place among them. */
const finishMove = (
  copies: Int32Array,
  { giver, target, wanted }: Readonly<Record<"giver" | "target" | "wanted", number>>
): void => {
  const taker = copies.indexOf(target)
  const hasBoth = hasSurplus(copies, wanted)
  // The reading shows the handover as done already.
  if (taker === 0 && !hasBoth) return
  if (taker >= 0) copies[taker] = hasBoth ? -1 : copies[giver]!
  copies[giver] = target
}
