/** Plans for the slots of a Valkey Cluster, in which nodes go by the addresses of their primaries. */
import { fewOf, plural } from "@coterie/election/rules"
import { monotonicMillis } from "@coterie/membership"
import {
  type ClusterSnapshot,
  type DecidedPlan,
  type ExplainedPlan,
  PlacementUnavailable,
  reportPlan,
  reportPlanning,
  type ShardMove
} from "@coterie/rebalancer"
import { Effect } from "effect"

import { AllowsNoReplica, type ValkeyCluster, type ValkeyServers } from "../../../engines/valkey/driver/valkey.ts"
import { makeExplainingPlanner, planIf } from "../../rebalancer/balance/explainingPlanner.ts"
import { plannedMoves, wavesOf } from "../../rebalancer/core/planMoves.ts"
import type { Assumptions } from "../core/assumptions.ts"
import { idleNotes } from "../core/idleNotes.ts"
import { keySlot } from "../core/keySlot.ts"
import type { OrderedPlacement } from "./orderedPlacement.ts"
import { primaryNames, renameNodes, renamePlan } from "./primaryNames.ts"

/** Loads as old as this still explain a plan. */
const recentMillis = 30_000

/** Each plan holds a snapshot of 16,384 slots. */
const keptMax = 3

/** A plan has every move that is worth making. The engine itself sees to it that no node has too much to do at a time. */
export const slotPlanning = { maxMoves: 16_384, movesPerNode: 16_384 }

export interface SlotPlan {
  readonly snapshot: ClusterSnapshot
  readonly plan: ExplainedPlan
  readonly assumed: Assumptions
  /** Whether an operator allowed slots on primaries without a replica. */
  readonly allowsNoReplica: boolean
  /** The plan describes the cluster as long as `planBasis` returns this. */
  readonly basis: string
}

interface Kept {
  readonly made: SlotPlan
  readonly at: number
}

/**
 * Newest first. Earlier plans stay for a while: the agent, or another operator, may plan again between `rebalance
 * apply`'s plan and its order.
 */
const keep = (kept: ReadonlyArray<Kept>, newest: Kept): ReadonlyArray<Kept> =>
  [newest, ...kept.filter(({ at, made }) => made.basis === newest.made.basis && newest.at - at < recentMillis)].slice(
    0,
    keptMax
  )

export type SlotPlans = Effect.Success<ReturnType<typeof makeSlotPlans>>

/** Makes plans, and remembers the recent ones for the cluster as it is. */
export const makeSlotPlans = Effect.fnUntraced(function* (
  cluster: ValkeyCluster["Service"],
  servers: ValkeyServers["Service"],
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
    const { basis, assumed, snapshot } = yield* placement.read
    const found = yield* names
    // Planned with the shards' own ids: their primaries change with each failover.
    const [took, planned] = yield* Effect.timed(planSteadily(snapshot))
    yield* reportPlanning(took)
    const made: SlotPlan = {
      snapshot: renameNodes(snapshot, found),
      plan: renamePlan(planned, found),
      assumed,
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
    return last !== undefined && now - last.at < recentMillis && last.made.basis === basis ? last.made : yield* plan
  })

  /** Moves of a plan as the mover takes them, with the ids of the shards. */
  const movesOf = (moves: ReadonlyArray<ShardMove>) => Effect.map(names, ({ idOf }) => plannedMoves(moves, idOf))

  return {
    /** Measures the cluster, which takes up to 15 s, and plans. */
    plan,
    /** The last plan, or a new one if that is older than 30 s, or slots, drains or pins have changed since. */
    recent,
    latest: Effect.sync(() => kept[0]?.made),
    /** The plan with this id, unless a later one found other slots, drains or pins, or came 30 s after it. */
    byId: (id: string) => Effect.sync(() => kept.find(({ made }) => made.plan.id === id)?.made),
    /** Forgets all plans, for instance because one is being carried out. */
    forget: Effect.sync(() => void (kept = [])),
    whatIf: (assumptions: ReadonlyArray<string>) =>
      Effect.flatMap(recent, ({ assumed, snapshot }) =>
        Effect.map(planIf(snapshot, assumptions, slotPlanning), (made) => ({ ...made, assumed }))
      ),
    notesOn: (made: Pick<SlotPlan, "plan" | "snapshot">) => planNotes(cluster, servers, made),
    movesOf,
    /**
     * The command lines that carry a plan out by hand. No line mixes waves, and the lines that all waves share appear
     * once.
     */
    commands: ({ plan: { moves } }: Pick<SlotPlan, "plan">) =>
      Effect.forEach(wavesOf(moves), (wave) =>
        Effect.flatMap(movesOf(wave), (planned) => cluster.commands(planned))
      ).pipe(
        Effect.map((lines) => [...new Set(lines.flat())]),
        Effect.orElseSucceed(() => [])
      )
  }
})

/**
 * What clients will notice of a plan, and how far its figures can be trusted, in one sentence each. A server that does
 * not answer adds none.
 */
const planNotes = Effect.fnUntraced(
  function* (
    cluster: ValkeyCluster["Service"],
    servers: ValkeyServers["Service"],
    { plan: { moves }, snapshot }: DecidedPlan
  ) {
    if (moves.length === 0) return idleNotes(snapshot)
    const givers = new Set(moves.map(({ from }) => from))
    const moving = new Set(moves.map(({ shard }) => shard))
    // Clients may subscribe at replicas too.
    const addresses = (yield* cluster.shards)
      .filter(({ primary }) => givers.has(primary))
      .flatMap((shard) => (shard.servers ?? []).flatMap(({ address, isOnline }) => (isOnline ? [address] : [])))
    const [found] = yield* Effect.partition(addresses, (address) => servers.shardChannels(address), { concurrency: 8 })
    const named = new Set(found.flatMap(({ names = [] }) => names.filter((name) => moving.has(keySlot(name).slot))))
    const unnamed = found.reduce((sum, { count, names }) => sum + (names === undefined ? count : 0), 0)
    const estimated = yield* cluster.nodeLoadsOnly
    return [
      named.size > 0 &&
        `the plan moves ${plural(named.size, "shard channel")} with subscribers (${fewOf([...named].toSorted())}); ${resubscribe}`,
      unnamed > 0 &&
        `the plan may move some of ${plural(unnamed, "shard channel")} with subscribers (+pubsub|shardchannels tells which); ${resubscribe}`,
      estimated.length > 0 &&
        `AFTER assumes that the slots of a server are alike, because there is no load by slot on ${fewOf(estimated)}`
    ].filter((note) => note !== false)
  },
  Effect.orElseSucceed(() => [])
)

const resubscribe = "their clients get sunsubscribe and must subscribe again"
