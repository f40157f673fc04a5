/** Plans for the slots of a Valkey Cluster, in which nodes go by the addresses of their primaries. */
import { monotonicMillis } from "@coterie/membership"
import {
  makeSteadyPlanner,
  PlacementUnavailable,
  planShards,
  reportPlan,
  reportPlanning,
  whatIf
} from "@coterie/rebalancer"
import type { ValkeyCluster } from "@coterie/rebalancer/engine/valkey"
import { Effect } from "effect"

import { readEdits } from "../core/clusterEdit.ts"
import { EditRefused, type SlotPlan } from "../SlotBalance.ts"
import type { OrderedPlacement } from "./orderedPlacement.ts"
import { primaryNames, renameNodes, renamePlan } from "./primaryNames.ts"

/** Loads as old as this still explain a plan. */
const recentMillis = 30_000

/** A plan has every move that is worth making. The engine itself sees to it that no node has too much to do at a time. */
export const slotPlanning = { maxMoves: 16_384, movesPerNode: 16_384 }

/** Makes plans and remembers the last one. */
export const makeSlotPlans = (cluster: ValkeyCluster["Service"], placement: OrderedPlacement) => {
  // It remembers earlier readings, so that a cluster that was balanced a minute ago is not balanced again for noise.
  const planSteadily = makeSteadyPlanner(slotPlanning)
  let latest: SlotPlan | undefined
  let latestAt = 0

  const names = Effect.mapBoth(cluster.shards, {
    onFailure: ({ message }) => new PlacementUnavailable({ detail: message }),
    onSuccess: primaryNames
  })
  const plan = Effect.gen(function* () {
    const { basis, premises, snapshot } = yield* placement.read
    const found = yield* names
    // Planned with the shards' own ids: their primaries change with each fail-over.
    const [took, made] = yield* Effect.timed(Effect.sync(() => planSteadily(snapshot)))
    yield* reportPlanning(took)
    latest = { snapshot: renameNodes(snapshot, found), plan: renamePlan(made, found), premises, basis }
    latestAt = yield* monotonicMillis
    yield* reportPlan(latest)
    return latest
  })
  const recent = Effect.gen(function* () {
    const basis = yield* placement.basis
    const age = (yield* monotonicMillis) - latestAt
    return latest !== undefined && age < recentMillis && latest.basis === basis ? latest : yield* plan
  })

  /** Moves of a plan as the mover takes them, with the ids of the shards. */
  const movesOf = (moves: SlotPlan["plan"]["moves"]) =>
    Effect.map(names, ({ idOf }) =>
      moves.flatMap(({ from, kind, shard, to }) =>
        from === undefined ? [] : [{ shard, source: idOf(from), target: idOf(to), group: shard, kind }]
      )
    )

  return {
    plan,
    recent,
    latest: Effect.sync(() => latest),
    /** Forgets the last plan, for instance because it is being carried out. */
    forget: Effect.sync(() => void (latest = undefined)),
    whatIf: Effect.fn("SlotBalance.whatIf")(function* (assumptions: ReadonlyArray<string>) {
      const { premises, snapshot } = yield* recent
      const edit = readEdits(
        assumptions,
        snapshot.nodes.map(({ id }) => id)
      )
      if ("text" in edit) return yield* new EditRefused(edit)
      const imagined = whatIf(snapshot, edit)
      return { snapshot: imagined, plan: planShards(imagined, slotPlanning), premises }
    }),
    movesOf,
    /** A later wave needs the room that the earlier ones make, so no line mixes waves. The warning that begins each wave's lines stands once. */
    commands: ({ plan: { moves } }: SlotPlan) =>
      Effect.forEach(Map.groupBy(moves, ({ wave }) => wave).values(), (wave) =>
        Effect.flatMap(movesOf(wave), (planned) => cluster.commands(planned))
      ).pipe(
        Effect.map((lines) => lines.flat().filter((line, index) => index === 0 || !line.startsWith("#"))),
        Effect.orElseSucceed(() => [])
      )
  }
}
