/** Runs the older rule, `nodedbCompat`, over a control store. It has no mode, no plan to show and no reload. */
import {
  ControlStore,
  layerKickOnMembershipChange,
  LoadMetrics,
  MigrationDispatcher,
  Placement,
  Rebalancer
} from "@coterie/rebalancer"
import { Context, Duration, Effect, Layer, Option } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import { Health } from "../../Health.ts"
import type { ClusterServices } from "../../runtime/cluster/startCluster.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { onReload } from "../../runtime/reload/Reloader.ts"
import { Status } from "../../runtime/status/Status.ts"
import { type RebalancerConfig, sweepOptions } from "./config.ts"
import { electionGate } from "./electionGate.ts"
import { offLayer } from "./offLayer.ts"
import { rebalancerStatus } from "./status.ts"

/** What the rule reads and changes. */
export type CompatPorts = Layer.Layer<ControlStore | LoadMetrics | MigrationDispatcher, AgentFailed, ClusterServices>

/** Undefined unless earlier features provide all of them, and no `Placement`. */
export const compatPortsOfFeatures: Effect.Effect<CompatPorts | undefined> = Effect.gen(function* () {
  const ports = Option.all([
    yield* Effect.serviceOption(ControlStore),
    yield* Effect.serviceOption(LoadMetrics),
    yield* Effect.serviceOption(MigrationDispatcher)
  ])
  if (Option.isNone(ports) || Option.isSome(yield* Effect.serviceOption(Placement))) return undefined
  const [store, metrics, dispatcher] = ports.value
  return Layer.succeedContext(
    Context.make(ControlStore, store).pipe(
      Context.add(LoadMetrics, metrics),
      Context.add(MigrationDispatcher, dispatcher)
    )
  )
})

/** Provides `Rebalancer`. */
export const nodedbCompatLayer = (settings: RebalancerConfig["rebalancer"], ports: CompatPorts) =>
  Layer.mergeAll(
    Layer.effectDiscard(runRebalancer),
    layerKickOnMembershipChange,
    offLayer("the rule nodedbCompat shows no plan; provide Placement instead of ControlStore")
  ).pipe(Layer.provideMerge(Layer.provide(Rebalancer.layer(sweepOptions(settings)), [electionGate, ports])))

const runRebalancer = Effect.gen(function* () {
  const rebalancer = yield* Rebalancer
  const { interval, readTimeout } = rebalancer.options
  const agents = yield* AgentElection
  const status = yield* Status
  yield* agents.whileLeading(rebalancer.run())
  yield* status.show(rebalancerStatus, Effect.succeed({ intervalMs: Duration.toMillis(interval) }))
  yield* status.logAtStart({ rebalancer: "on" })
  yield* onReload((_, changed) => {
    const key = changed.find((one) => /^rebalancer\.(backpressureCpu|interval|mode)$/.test(one))
    return key === undefined
      ? Effect.succeed(Effect.void)
      : Effect.fail(new AgentFailed({ key, detail: "cannot change while the rule nodedbCompat runs" }))
  })
  // With an election it runs on the leader only, so its silence means nothing.
  if (agents.election === undefined)
    yield* (yield* Health).watchLoop({
      name: "rebalancer",
      interval,
      stepTimeout: Duration.times(readTimeout, 3),
      counters: ["rebalancer_loop_iterations_total"]
    })
})
