/** A small cluster for tests: everything that a rebalancer asks is a cell that the test may change. */
import { Context, Effect, Layer, Metric, Ref } from "effect"

import {
  type ClusterSnapshot,
  type ElectingGroup,
  ElectionGate,
  makeSnapshot,
  type MigrationDispatcher,
  Placement,
  type PlacementUnavailable,
  type PlannedMove,
  Planner,
  Rebalancer,
  type RebalancerOptionsInput
} from "../../src/index.ts"
import { layerRecordingDispatcher } from "../../src/testing/index.ts"

/** Equal shards on these owners. `cpus` gives the nodes "1", "2" and so on, each with its own CPU. */
export const clusterOf = (owners: string, cpus: ReadonlyArray<number> = [0, 0, 0]) =>
  makeSnapshot({
    dimensions: ["ops"],
    nodes: cpus.map((cpu, index) => ({ id: String(index + 1), cpu })),
    shards: owners.split("").map((owner) => ({ replicas: [owner], load: [100] }))
  })

/** Six of its nine shards should move. */
export const imbalanced = clusterOf("111111111")
export const balanced = clusterOf("111222333")

export interface WorldOptions {
  readonly options?: RebalancerOptionsInput
  readonly cluster?: ClusterSnapshot
  /** Instead of the one that records. */
  readonly dispatcher?: Layer.Layer<MigrationDispatcher>
}

export const makeWorld = Effect.fnUntraced(function* ({
  cluster = imbalanced,
  dispatcher,
  options = {}
}: WorldOptions = {}) {
  const snapshot = yield* Ref.make<Effect.Effect<ClusterSnapshot, PlacementUnavailable>>(Effect.succeed(cluster))
  const gate = yield* Ref.make<Effect.Effect<ElectingGroup | undefined>>(Effect.undefined)
  const dispatched = yield* Ref.make<ReadonlyArray<PlannedMove>>([])
  const inputs = Layer.mergeAll(
    Layer.succeed(Placement, { read: Effect.flatten(Ref.get(snapshot)) }),
    Layer.succeed(ElectionGate, { anyGroupElecting: Effect.flatten(Ref.get(gate)) }),
    Planner.layer(),
    dispatcher ?? layerRecordingDispatcher(dispatched)
  )
  const context = yield* Layer.build(Rebalancer.layerPlacement(options).pipe(Layer.provide(inputs)))
  return { context, dispatched: Ref.get(dispatched), gate, rebalancer: Context.get(context, Rebalancer), snapshot }
})

/** Lets a sweep and its dispatches get as far as they can without time passing. */
export const settle = Effect.repeat(Effect.yieldNow, { times: 20 })

/** Samples of a metric by their labels: `{ "": 3 }`, or `{ "kind=dispatch": 1 }`. */
export const samples = (name: string): Effect.Effect<Record<string, number>> =>
  Effect.map(Metric.snapshot, (metrics) =>
    Object.fromEntries(
      metrics
        .filter(({ id }) => id === name)
        .map((metric) => [
          Object.entries(metric.attributes ?? {})
            .map(([key, value]) => `${key}=${value}`)
            .join(","),
          Number(
            metric.type === "Counter" || metric.type === "Histogram"
              ? metric.state.count
              : metric.type === "Gauge"
                ? metric.state.value
                : NaN
          )
        ])
    )
  )

/** Runs a test with metrics of its own. */
export const withOwnMetrics = Effect.provideServiceEffect(
  Metric.MetricRegistry,
  Effect.sync(() => new Map())
)
