/**
 * The process that balances, apart from the trial so that it can be killed. Its arguments are how long it measures
 * before it plans, such as `4 seconds`, and addresses of the cluster's nodes. It prints each event as a line of JSON.
 */
import { layerValkey, ValkeyCluster } from "@coterie/node-agent/engine/valkey"
import { Planner, Rebalancer } from "@coterie/rebalancer"
import { Duration, Effect, Layer, Stream } from "effect"

const [, , window = "", ...nodes] = process.argv
const interval = Duration.fromInputUnsafe(window as Duration.Input)

const rebalancer = Rebalancer.layerPlacement({
  interval,
  readTimeout: Duration.times(interval, 4),
  maxMovesPending: 10_000
}).pipe(Layer.provide(Planner.layer({ start: 0.03, settle: 0.01 })))
const engine = layerValkey({ nodes, enableSlotStats: true, window: interval })

const program = Effect.gen(function* () {
  const { events } = yield* ValkeyCluster
  yield* events.pipe(
    Stream.runForEach((event) => Effect.sync(() => console.log(JSON.stringify(event)))),
    Effect.forkScoped({ startImmediately: true })
  )
  yield* (yield* Rebalancer).run()
})

await Effect.runPromise(program.pipe(Effect.scoped, Effect.provide(Layer.provideMerge(rebalancer, engine))))
