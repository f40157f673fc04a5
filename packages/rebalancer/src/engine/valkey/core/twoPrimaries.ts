/** After `CLUSTER RESET SOFT`, Redis lists a former replica as a second primary of its old shard, and may show that server's slots: none. */
import type { Shard, SlotRange } from "./replies.ts"

/** Whether `CLUSTER SHARDS` leaves open which server leads the shard. */
export const hasTwoPrimaries = ({ nodes }: Shard): boolean =>
  nodes.filter(({ isOnline, role }) => role === "primary" && isOnline).length > 1

/** The shard with the slots that `CLUSTER NODES` shows, and their owner as its first node. Unchanged unless exactly one node owns slots. */
export const withOwnerFirst = (shard: Shard, clusterNodes: string): Shard => {
  const [owner, ...others] = shard.nodes.filter(({ id }) => slotsOf(id, clusterNodes).length > 0)
  if (owner === undefined || others.length > 0) return shard
  const nodes = [owner, ...shard.nodes.filter((node) => node !== owner)]
  return { ...shard, slots: slotsOf(owner.id, clusterNodes), nodes }
}

/** A node's slots follow the first eight fields of its line. Open slots stand in brackets. */
const slotsOf = (id: string, clusterNodes: string): ReadonlyArray<SlotRange> =>
  (clusterNodes.split("\n").find((line) => line.startsWith(`${id} `)) ?? "")
    .trim()
    .split(" ")
    .slice(8)
    .filter((field) => !field.startsWith("["))
    .map((field) => {
      const [first = 0, last = first] = field.split("-").map(Number)
      return { first, last }
    })
