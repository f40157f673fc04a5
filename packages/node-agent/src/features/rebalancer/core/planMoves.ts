/** A plan as the API lists it, and as a dispatcher takes it. */
import type { ExplainedPlan, ShardMove } from "@coterie/rebalancer/internal/core/plan"
import type { PlannedMove } from "@coterie/rebalancer/internal/core/plannedMove"

import type { BalanceReport } from "../responses.ts"

export const loadsOf = ({ balance }: ExplainedPlan): BalanceReport["balance"] =>
  balance.map(({ after, before, bound, dimension }) => ({ load: dimension, before, after, bound }))

/** One entry for each pair of nodes, the most shards first. `describe` gets the shards in ascending order. */
export const movesByWay = (
  moves: ReadonlyArray<ShardMove>,
  describe: (shards: ReadonlyArray<number>) => { readonly slots: string; readonly bytes?: number | undefined }
): BalanceReport["moves"] =>
  [...Map.groupBy(moves, ({ from = "nobody", to }) => JSON.stringify([from, to])).values()]
    .map((group) =>
      Object.assign(
        { from: group[0]?.from ?? "nobody", to: group[0]?.to ?? "", count: group.length },
        describe(group.map(({ shard }) => shard).toSorted((a, b) => a - b))
      )
    )
    .toSorted((a, b) => b.count - a.count)

/** The moves in the order of their waves. A later wave needs the room that the earlier ones make. */
export const wavesOf = (moves: ReadonlyArray<ShardMove>): ReadonlyArray<ReadonlyArray<ShardMove>> =>
  [...Map.groupBy(moves, (move) => ("wave" in move ? Number(move.wave) : 0))]
    .toSorted(([a], [b]) => a - b)
    .map(([, wave]) => wave)

/** A shard without an owner has no source to move from. `idOf` turns the plan's name of a node into the dispatcher's. */
export const plannedMoves = (
  moves: ReadonlyArray<ShardMove>,
  idOf = (name: string): string => name
): ReadonlyArray<PlannedMove> =>
  moves.flatMap(({ from, kind, shard, to }) =>
    from === undefined ? [] : [{ shard, source: idOf(from), target: idOf(to), group: shard, kind }]
  )
