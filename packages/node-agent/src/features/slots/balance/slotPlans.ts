/** Plans for the slots of a Valkey Cluster, in which nodes go by the addresses of their primaries. */
import { monotonicMillis } from "@coterie/membership"
import { PlacementUnavailable, reportPlan, reportPlanning, whatIf } from "@coterie/rebalancer"
import { AllowsNoReplica, type ValkeyCluster } from "@coterie/rebalancer/engine/valkey"
import { Effect } from "effect"

import { makeExplainingPlanner } from "../../rebalancer/balance/explainingPlanner.ts"
import { readEdits } from "../../rebalancer/core/clusterEdit.ts"
import { EditRefused, type SlotPlan } from "../SlotBalance.ts"
import type { OrderedPlacement } from "./orderedPlacement.ts"
import { primaryNames, renameNodes, renamePlan } from "./primaryNames.ts"

/** Loads as old as this still explain a plan. */
const recentMillis = 30_000

/** Each plan holds a snapshot of 16,384 slots. */
const keptMax = 3

/** A plan has every move that is worth making. The engine itself sees to it that no node has too much to do at a time. */
export const slotPlanning = { maxMoves: 16_384, movesPerNode: 16_384 }

interface Kept {
  readonly made: SlotPlan
  readonly at: number
}

/** Newest first. Earlier plans stay for a while: the agent, or another operator, may plan again between `rebalance apply`'s plan and its order. */
const keep = (kept: ReadonlyArray<Kept>, newest: Kept): ReadonlyArray<Kept> =>
  [
    newest,
    ...kept.filter(({ at, made }) => made.basis === newest.made.basis && newest.at - at < recentMillis)
  ].slice(0, keptMax)

/** Makes plans, and remembers the recent ones for the cluster as it is. */
export const makeSlotPlans = Effect.fnUntraced(function* (
  cluster: Pick<ValkeyCluster["Service"], "shards" | "commands">,
  placement: Pick<OrderedPlacement, "read" | "basis">
) {
  // It remembers earlier readings, so that a cluster that was balanced a minute ago is not balanced again for noise.
  const planSteadily = yield* makeExplainingPlanner(slotPlanning)
  let kept: ReadonlyArray<Kept> = []

  const names = Effect.mapBoth(cluster.shards, {
    onFailure: ({ message }) => new PlacementUnavailable({ detail: message }),
    onSuccess: primaryNames
  })
  const plan = Effect.gen(function* () {
    const { basis, premises, snapshot } = yield* placement.read
    const found = yield* names
    // Planned with the shards' own ids: their primaries change with each failover.
    const [took, planned] = yield* Effect.timed(planSteadily(snapshot))
    yield* reportPlanning(took)
    const made: SlotPlan = {
      snapshot: renameNodes(snapshot, found),
      plan: renamePlan(planned, found),
      premises,
      basis,
      allowsNoReplica: yield* AllowsNoReplica
    }
    kept = keep(kept, { made, at: yield* monotonicMillis })
    yield* reportPlan(made)
    return made
  })
  const recent = Effect.gen(function* () {
    const basis = yield* placement.basis
    const now = yield* monotonicMillis
    const [last] = kept
    return last !== undefined && now - last.at < recentMillis && last.made.basis === basis
      ? last.made
      : yield* plan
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
    latest: Effect.sync(() => kept[0]?.made),
    /** The plan with this id, unless a later one found other slots, drains or pins, or came 30 s after it. */
    byId: (id: string) => Effect.sync(() => kept.find(({ made }) => made.plan.id === id)?.made),
    /** Forgets all plans, for instance because one is being carried out. */
    forget: Effect.sync(() => void (kept = [])),
    whatIf: (assumptions: ReadonlyArray<string>) =>
      Effect.flatMap(recent, (real) => planIf(real, assumptions)),
    movesOf,
    /** A later wave needs the room that the earlier ones make, so no line mixes waves. What begins each wave's lines stands once. */
    commands: ({ plan: { moves } }: SlotPlan) =>
      Effect.forEach(Map.groupBy(moves, ({ wave }) => wave).values(), (wave) =>
        Effect.flatMap(movesOf(wave), (planned) => cluster.commands(planned))
      ).pipe(
        Effect.map((lines) => [...new Set(lines.flat())]),
        Effect.orElseSucceed(() => [])
      )
  }
})

/** A plan for the cluster that the assumptions describe, from the loads of a real plan. */
const planIf = Effect.fn("SlotBalance.whatIf")(function* (
  { premises, snapshot }: SlotPlan,
  assumptions: ReadonlyArray<string>
) {
  const edit = readEdits(
    assumptions,
    snapshot.nodes.map(({ id }) => id)
  )
  if ("text" in edit) return yield* new EditRefused(edit)
  const imagined = whatIf(snapshot, edit)
  // A planner of its own: the other one's memory must not see that cluster.
  const planOnce = yield* makeExplainingPlanner(slotPlanning)
  return { snapshot: imagined, plan: yield* planOnce(imagined), premises }
}, Effect.scoped)
