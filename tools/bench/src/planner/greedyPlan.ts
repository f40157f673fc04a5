/** The usual way to balance shards of one copy, for comparison. */
import type { ClusterSnapshot } from "@coterie/rebalancer"

/** The planner's default. */
const goal = 1.05

/**
 * The fullest node gives a shard to the emptiest node that one helps. It picks the shard that leaves the fuller of both
 * lowest. That goes on until no node is above the goal, or no move helps.
 */
export const greedyPlan = ({ dimensions, nodes, shards }: ClusterSnapshot) => {
  const width = dimensions.length
  const loadOf = (shard: number, d: number): number => shards.load[shard * width + d] ?? 0
  const totalOf = (some: ReadonlyArray<number>, d: number) => some.reduce((sum, shard) => sum + loadOf(shard, d), 0)
  const all = [...shards.replicas.keys()]
  const byNode = Map.groupBy(all, (shard) => shards.replicas[shard])
  const perCapacity = dimensions.map(
    (_, d) => totalOf(all, d) / nodes.reduce((sum, { capacity }) => sum + (capacity?.[d] ?? 1), 0)
  )
  const states = nodes.map(({ capacity, id }, node) => {
    const own = byNode.get(node) ?? []
    const loads = perCapacity.map((part, d) => ({ now: totalOf(own, d), fair: part * (capacity?.[d] ?? 1) }))
    return { id, own: new Set(own), loads }
  })
  type State = (typeof states)[number]
  const fullness = ({ loads }: State, shard = 0, sign = 0): number =>
    loads.reduce((most, { fair, now }, d) => Math.max(most, (now + sign * loadOf(shard, d)) / fair), 0)

  const bestMove = (from: State, to: State) => {
    let best: number | undefined
    let least = fullness(from) - 1e-9
    for (const shard of from.own) {
      const peak = Math.max(fullness(from, shard, -1), fullness(to, shard, 1))
      if (peak < least) [best, least] = [shard, peak]
    }
    return best === undefined ? [] : [{ shard: best, from, to }]
  }

  const moves: Array<{ readonly shard: number; readonly from: string; readonly to: string }> = []
  for (;;) {
    const emptiestFirst = states.toSorted((a, b) => fullness(a) - fullness(b))
    const fullest = emptiestFirst.at(-1)
    if (fullest === undefined || fullness(fullest) <= goal) return moves
    const [move] = emptiestFirst.values().flatMap((to) => bestMove(fullest, to))
    if (move === undefined) return moves
    const { from, shard, to } = move
    from.own.delete(shard)
    to.own.add(shard)
    for (const [d, load] of from.loads.entries()) load.now -= loadOf(shard, d)
    for (const [d, load] of to.loads.entries()) load.now += loadOf(shard, d)
    moves.push({ shard, from: from.id, to: to.id })
  }
}
