/** Sends the trees of a scenario through a test cluster while its shards move, and notes each call that fails or stalls. */
import { TestCluster } from "@coterie/election/testing"
import type { ShardCallFailed } from "@coterie/rebalancer"
import { Clock, Duration, Effect, Fiber, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"

import { type CallTree, loadMillis, type Scenario } from "./drawScenario.ts"
import { services, TreeService } from "./services.ts"

export interface RunOptions {
  readonly api: keyof typeof services
  /** How far the nodes' times of day lie apart, in ms. */
  readonly skewMillis: number
}

export interface Outcome {
  /** The message of each tree that failed, and of each call of a worker or a finalizer. */
  readonly failures: ReadonlyArray<string>
  /** How long each tree took, in ms. */
  readonly millis: ReadonlyArray<number>
}

const owners = ["a", "b", "c"]
const joiners = ["d", "e"]
const client = "client"

/** The clock of a node whose time of day is off. */
const skewedClock = (offsetMillis: number) =>
  Layer.effect(
    Clock.Clock,
    Effect.map(Clock.Clock, (clock) => {
      const currentTimeMillisUnsafe = () => clock.currentTimeMillisUnsafe() + offsetMillis
      // oxlint-disable-next-line typescript/no-misused-spread -- A test cluster's clock has its methods as own properties.
      return { ...clock, currentTimeMillisUnsafe, currentTimeMillis: Effect.sync(currentTimeMillisUnsafe) }
    })
  )

const change = Effect.fnUntraced(function* (cluster: TestCluster<TreeService>, scenario: Scenario) {
  const ready = TreeService.use((own) => own.ready)
  if (scenario.change === "drain") {
    const drain = TreeService.use((own) => own.drain)
    yield* cluster.run(owners[scenario.seed % owners.length] ?? client, drain)
    return
  }
  for (const node of scenario.change === "deploy" ? owners : joiners) {
    yield* scenario.change === "deploy" ? cluster.restart(node) : cluster.start(node)
    yield* cluster.run(node, ready)
  }
})

/** Batches of calls end after a few ms of real time. That clock stands still here, so a seed always gives the same run. */
const withoutRealTime = Effect.acquireRelease(
  Effect.sync(() => Object.assign(performance, { now: () => 0 })),
  () => Effect.sync(() => Reflect.deleteProperty(performance, "now"))
)

export const runCalls = (scenario: Scenario, { api, skewMillis }: RunOptions): Promise<Outcome> =>
  Effect.gen(function* () {
    yield* withoutRealTime
    const failures: Array<string> = []
    const millis: Array<number> = []
    const onFailure = ({ message }: ShardCallFailed) => void failures.push(message)
    const nodes = [...owners, ...joiners, client]
    const cluster = yield* TestCluster.make({
      nodes,
      stopped: joiners,
      seed: scenario.seed,
      layer: (self) =>
        Layer.provide(
          services[api]({ scenario, ownsShards: self !== client, onFailure }),
          skewedClock(((nodes.indexOf(self) % 3) * skewMillis) / 2)
        )
    })
    yield* cluster.run(
      client,
      TreeService.use((own) => own.ready)
    )
    const send = Effect.fnUntraced(function* (tree: CallTree, index: number) {
      yield* Effect.sleep((index * loadMillis) / scenario.trees.length)
      const [took] = yield* TreeService.use((own) => own.call(tree)).pipe(
        Effect.catch((failure) => Effect.sync(() => onFailure(failure))),
        Effect.timed
      )
      millis.push(Duration.toMillis(took))
    })
    const load = yield* cluster.run(
      client,
      Effect.forkScoped(Effect.forEach(scenario.trees, send, { concurrency: "unbounded" }))
    )
    yield* cluster.advance("1 second")
    yield* change(cluster, scenario)
    yield* cluster.run(client, Fiber.join(load))
    // A copy: when the whole cluster stops, finalizers find no owners.
    return { failures: [...failures], millis }
  }).pipe(Effect.scoped, Effect.provide([TestClock.layer(), Logger.layer([])]), Effect.runPromise)
