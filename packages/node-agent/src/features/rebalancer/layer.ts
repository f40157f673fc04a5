/** Starts the feature `rebalancer` over the ports that earlier features provide. */
import { ConsensusGroups } from "@coterie/election"
import { ElectionGate, Placement, Planner } from "@coterie/rebalancer"
import { Context, Effect, Layer, Option } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import type { Runtime } from "../../Feature.ts"
import { Status } from "../../runtime/status/Status.ts"
import type { Overrides } from "../drain/Overrides.ts"
import type { Workloads } from "../drain/Workloads.ts"
import { Groups } from "../groups/Groups.ts"
import type { RebalancerConfig } from "./config.ts"
import { serveBalance } from "./handlers.ts"
import { FencedDispatcher, givenDispatcher } from "./shards/FencedDispatcher.ts"
import { makeShardBalance } from "./shards/makeShardBalance.ts"
import { ShardBalance } from "./shards/ShardBalance.ts"
import { shardBalancer } from "./shards/shardBalancer.ts"
import { registerShardWorkloads } from "./shards/shardWorkloads.ts"

/** Provides `ShardBalance`. Fails with `AgentFailed` when a port is missing. */
export const rebalancerLayer = (
  settings: RebalancerConfig["rebalancer"]
): Layer.Layer<never, AgentFailed, Overrides | Runtime | Workloads> =>
  Layer.provide(placementLayer(settings), [givenPorts, electionGate])

/** The types cannot ask for the ports, because `coterie` itself lists this feature and has none. */
const givenPorts = Layer.unwrap(
  Effect.gen(function* () {
    const placement = yield* Effect.serviceOption(Placement)
    const dispatcher = yield* givenDispatcher
    if (Option.isNone(placement) || dispatcher === undefined) {
      const missing = [
        ...(Option.isNone(placement) ? ["Placement"] : []),
        ...(dispatcher === undefined ? ["MigrationDispatcher"] : [])
      ]
      return yield* new AgentFailed({
        key: "rebalancer.enabled",
        detail: `needs a custom agent in which a feature before rebalancer provides ${missing.join(" and ")}; otherwise set it to false. A backend of kind valkey is balanced without it`
      })
    }
    return Layer.merge(
      Layer.succeedContext(Context.add(Context.make(Placement, placement.value), FencedDispatcher, dispatcher)),
      Option.match(yield* Effect.serviceOption(Planner), {
        onNone: () => Planner.layer(),
        onSome: (planner) => Layer.succeed(Planner, planner)
      })
    )
  })
)

const placementLayer = (settings: RebalancerConfig["rebalancer"]) =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      const balance = yield* ShardBalance
      yield* (yield* Status).reportFindings("rebalancer", {
        read: Effect.map(balance.progress, (ofLeader) => ({
          findings: ofLeader?.findings ?? [],
          isUnknown: ofLeader === undefined
        })),
        isFromLeader: true
      })
      yield* registerShardWorkloads
      yield* serveBalance(shardBalancer(balance))
    })
  ).pipe(Layer.provideMerge(Layer.effect(ShardBalance, makeShardBalance(settings))))

/**
 * What holds the sweeps back: the gate of an earlier feature; otherwise the elections of this agent's engine, if it has
 * one.
 */
const electionGate: Layer.Layer<ElectionGate> = Layer.unwrap(
  Effect.gen(function* () {
    const given = yield* Effect.serviceOption(ElectionGate)
    if (Option.isSome(given)) return Layer.succeedContext(Context.make(ElectionGate, given.value))
    const engine = Option.getOrUndefined(yield* Effect.serviceOption(Groups))?.engine
    return engine === undefined
      ? ElectionGate.layerAlwaysReady
      : Layer.provide(ElectionGate.layerConsensusGroups, Layer.succeed(ConsensusGroups, engine))
  })
)
