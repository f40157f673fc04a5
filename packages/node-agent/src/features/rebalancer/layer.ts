/** Starts the feature `rebalancer`. */
import { ConsensusGroups } from "@coterie/election"
import {
  type ControlStore,
  Decisions,
  ElectionGate,
  layerKickOnMembershipChange,
  type LoadMetrics,
  type MigrationDispatcher,
  Rebalancer
} from "@coterie/rebalancer"
import { Context, Duration, Effect, Layer } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { Health } from "../../Health.ts"
import type { ClusterServices } from "../../runtime/cluster/startCluster.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Status } from "../../runtime/status/Status.ts"
import { Overrides } from "../drain/Overrides.ts"
import { Groups } from "../groups/Groups.ts"
import { rebalancerStatus } from "./status.ts"

type Parts = Layer.Layer<ControlStore | LoadMetrics | MigrationDispatcher, AgentFailed, ClusterServices>

/** Provides `Rebalancer`. Fails with `AgentFailed` without the parts. */
export const rebalancerLayer = (interval: Duration.Duration, parts: Parts | undefined) =>
  Layer.effectContext(
    Effect.gen(function* () {
      if (parts === undefined)
        return yield* new AgentFailed({
          key: "rebalancer.enabled",
          detail:
            "needs a control store, load metrics and a dispatcher, which only a program can provide; set it to false. A backend of kind valkey is balanced without it"
        })
      const rebalancer = yield* buildRebalancer(interval, parts)
      const agents = yield* AgentElection
      const status = yield* Status
      yield* agents.whileLeading(rebalancer.run())
      yield* status.show(rebalancerStatus, Effect.succeed({ intervalMs: Duration.toMillis(interval) }))
      yield* status.logAtStart({ rebalancer: "on" })
      // With an election it runs on the leader only, so its silence means nothing.
      if (agents.election === undefined)
        yield* (yield* Health).watchLoop({
          name: "rebalancer",
          interval,
          stepTimeout: Duration.times(rebalancer.options.readTimeout, 3),
          counters: ["rebalancer_loop_iterations_total"]
        })
      return Context.make(Rebalancer, rebalancer)
    })
  )

const buildRebalancer = Effect.fnUntraced(function* (interval: Duration.Duration, parts: Parts) {
  const { engine } = yield* Groups
  const { decisions } = yield* Overrides
  const gate =
    engine === undefined
      ? ElectionGate.layerAlwaysReady
      : ElectionGate.layerConsensusGroups.pipe(Layer.provide(Layer.succeed(ConsensusGroups, engine)))
  const layer = layerKickOnMembershipChange.pipe(
    Layer.provideMerge(Rebalancer.layer({ interval })),
    Layer.provide([gate, parts, decisions === undefined ? Layer.empty : Layer.succeed(Decisions, decisions)])
  )
  return Context.get(yield* Layer.build(layer), Rebalancer)
})
