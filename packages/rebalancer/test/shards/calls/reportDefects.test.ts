/** The defects are strings, because a reporter itself drops a second report of the same object. */
import { leaderTask, LeaseElection, LeaseStore } from "@coterie/election"
import { scheduledJob, ScheduledJobs } from "@coterie/election/ScheduledJobs"
import { assert, it } from "@effect/vitest"
import { Context, Effect, ErrorReporter, Layer, Logger, Schema, Stream } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { TestClock } from "effect/testing"

import { ShardKind, ShardLease } from "../../../src/index.ts"

const Tenant = Context.Reference("test/Tenant", { defaultValue: () => "none" })

const Kind = ShardKind.make({ name: "plain", shards: 1, error: Schema.String })
const Entities = ShardKind.make({
  name: "entities",
  shards: 1,
  rpcs: RpcGroup.make(Rpc.make("Pay"), Rpc.make("Watch", { success: Schema.Finite, stream: true }))
})

const serving = (run, state?) => Kind.layerLocal({ run: () => run, state })
const withState = (functions) =>
  serving(Effect.void, { open: () => Effect.void, catchUp: () => Effect.succeed(0), ...functions })
const entities = (build, options?) => Entities.layerLocal({ run: () => Entities.entities(() => build, options) })
const call = Kind.call("key", 0)
const subscribe = Stream.runDrain(Kind.subscribe("key", 0))
const pay = Entities.client("key").Pay()
const store = LeaseStore.layerMemory

/** Each gets an effect that dies on its first run, and returns a layer and what to do in it. */
const places = {
  run: (bug) => [serving(bug)],
  "a finalizer of run": (bug) => [serving(Effect.addFinalizer(() => bug))],
  "a handler": (bug) => [serving(Kind.answer(() => bug)), call],
  "a stream": (bug) => [serving(Kind.stream(() => Stream.fromEffect(bug))), subscribe],
  "a handler of the lease": (bug) => [serving(ShardLease.use((lease) => lease.answer(() => bug))), call],
  "a stream of the lease": (bug) => [
    serving(ShardLease.use((lease) => lease.stream(() => Stream.fromEffect(bug)))),
    subscribe
  ],
  open: (bug) => [withState({ open: () => bug })],
  catchUp: (bug) => [withState({ catchUp: () => bug })],
  fence: (bug) => [withState({ fence: () => bug })],
  "a finalizer of open": (bug) => [withState({ open: () => Effect.addFinalizer(() => bug) })],
  read: (bug) => [withState({ read: () => Effect.runSync(bug) }), Kind.read("key", 0)],
  "an entity's build": (bug) => [
    entities(Effect.as(bug, { Pay: () => Effect.void })),
    Effect.all([pay, pay], { concurrency: 2, mode: "result" })
  ],
  "an entity's method": (bug) => [entities(Effect.succeed({ Pay: () => bug })), pay],
  "an entity's stream": (bug) => [
    entities(Effect.succeed({ Watch: () => Stream.fromEffect(bug) })),
    Stream.runDrain(Entities.client("key").Watch())
  ],
  "an entity's finalizer": (bug) => [
    entities(
      Effect.as(
        Effect.addFinalizer(() => bug),
        { Pay: () => Effect.void }
      )
    ),
    pay
  ],
  "an alarm": (bug) => [
    entities(Effect.succeed({ alarm: () => bug, alarmAt: () => 0 }), {
      alarms: () => Effect.succeed([{ key: "key", at: 0 }])
    })
  ],
  "the load of alarms": (bug) => [entities(Effect.succeed({}), { alarms: () => Effect.as(bug, []) })],
  "a leader's task": (bug) => [
    Layer.provide(leaderTask(bug), Layer.provide(LeaseElection.layer({ self: "a" }), store))
  ],
  "a job": (bug) => [
    Layer.provide(
      scheduledJob({ name: "job", cron: "*/10 * * * * *" }, bug),
      Layer.provide(ScheduledJobs.layerOnStore({ name: "shop" }), store)
    )
  ]
}

/** What the reporter hears, each with the `Tenant` of the reporting fiber. */
const reportsOf = Effect.fnUntraced(function* ([layer, act = Effect.void]: [
  Layer.Layer<never>,
  Effect.Effect<unknown>?
]) {
  const reports = []
  const reporter = ErrorReporter.make(({ error, fiber }) => reports.push([error.message, fiber.getRef(Tenant)]))
  const own = Layer.mergeAll(ErrorReporter.layer([reporter]), Logger.layer([]), Layer.succeed(Tenant, "acme"))
  const running = yield* Effect.andThen(Effect.exit(act), Effect.sleep("25 seconds")).pipe(
    Effect.provide(Layer.provide(layer, own)),
    Effect.forkChild
  )
  while (running.pollUnsafe() === undefined) yield* TestClock.adjust(250)
  return reports
})

it.effect.each(Object.keys(places))("a defect in %s is reported once, with the user's context", (place) =>
  Effect.gen(function* () {
    let runs = 0
    const bug = Effect.suspend(() => (runs++ === 0 ? Effect.die("a bug") : Effect.succeed(0)))
    assert.deepStrictEqual(yield* reportsOf(places[place](bug)), [["a bug", "acme"]])
  })
)

it.effect("an error that the kind declares is not reported", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* reportsOf(places["a handler"](Effect.fail("sold out"))), [])
  })
)
