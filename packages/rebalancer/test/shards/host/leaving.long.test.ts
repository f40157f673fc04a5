/** What becomes of calls and handlers when their shard moves. */
// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off missingEffectError:off
import { TestCluster } from "@coterie/election/testing"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Duration, Effect, Fiber, FiberSet, Logger, Schedule, Stream } from "effect"

import { ShardKind, shardOfKey } from "../../../src/index.ts"

const Steps = ShardKind.make({ name: "steps", shards: 3, request: ShardKind.unchecked() })
const patiently = { timeout: "60 seconds" } as const
const quietly = (test) => Effect.gen(test).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
const millisOf = (effect) => Effect.map(Effect.timed(effect), ([time]) => Duration.toMillis(time))

/** A request is a list: a number is a pause in ms, and `[key, request]` a call. */
const perform = (steps) =>
  Effect.as(
    Effect.forEach(steps, (step) => (typeof step === "number" ? Effect.sleep(step) : Steps.call(...step))),
    null
  )

/** Starts three nodes with one shard each. `here` are keys of the shard that `drain` moves, and `there` of another. */
const start = Effect.fnUntraced(function* (run, options = {}) {
  const cluster = yield* TestCluster.make({ layer: (self) => Steps.layer({ ...options, run: () => run(self) }) })
  const steps = yield* cluster.run(
    "a",
    Steps.use((own) => Effect.as(own.ready, own))
  )
  const leader = yield* cluster.leader
  const [leaver, other] = ["a", "b", "c"].filter((node) => node !== leader)
  const keys = Array.from({ length: 60 }, (_, index) => `k${index}`)
  const owners = yield* Effect.forEach(keys, (key) => steps.ownerOf(key))
  const keysAt = (node) => keys.filter((_, index) => owners[index].owner === node)
  return {
    cluster,
    leaver,
    here: keysAt(leaver),
    there: keysAt(other),
    send: (effect) => cluster.run(other, Effect.forkScoped(effect)),
    join: (fiber) => cluster.run(other, Fiber.join(fiber)),
    /** Returns how long it took, in ms. */
    drain: cluster.run(leaver, millisOf(Steps.use((own) => own.drain)))
  }
})

const serve = (options?) => () => Steps.answer(({ question }) => perform(question), options)

const keepCalling = (key) =>
  Effect.repeat(Effect.forkScoped(Effect.ignore(Steps.call(key, [300]))), Schedule.spaced(50))

describe("a leaving shard", () => {
  it.effect("takes a call that comes back to it through another process", () =>
    quietly(function* () {
      const { drain, here, join, send, there } = yield* start(serve())
      const call = yield* send(millisOf(Steps.call(here[0], [500, [there[0], [[here[1], []]]]], patiently)))
      yield* drain
      assert.isBelow(yield* join(call), 1000)
    })
  )

  it.effect("takes at once the calls of a handler that it took while leaving", () =>
    quietly(function* () {
      const { drain, here, join, send, there } = yield* start(serve())
      yield* send(Steps.call(here[0], [600]))
      const late = [here[1], [600, [there[1], [[here[2], []]]]]]
      const call = yield* send(millisOf(Steps.call(there[0], [400, late], patiently)))
      yield* drain
      assert.isBelow(yield* join(call), 1600)
    })
  )

  it.effect("ends a deadlock in which earlier work waits for a key that later work holds", () =>
    quietly(function* () {
      const { drain, here, join, send, there } = yield* start(serve({ oneAtATime: true }))
      yield* send(Steps.call(here[0], [600]))
      const earlier = yield* send(Steps.call(there[0], [400, [here[1], [600, [there[1], []]]]], patiently))
      const later = yield* send(Effect.delay(Steps.call(there[1], [600, [here[2], []]], patiently), 500))
      assert.isAbove(yield* drain, 2000)
      yield* Effect.forEach([earlier, later], join)
    })
  )

  it.effect("ends that deadlock sooner in its first second", () =>
    quietly(function* () {
      const { drain, here, join, send, there } = yield* start(serve({ oneAtATime: true }))
      yield* send(Steps.call(here[0], [300]))
      const earlier = yield* send(Steps.call(there[0], [200, [here[1], [200, [there[1], []]]]], patiently))
      const later = yield* send(Effect.delay(Steps.call(there[1], [250, [here[2], []]], patiently), 200))
      assert.isBelow(yield* drain, 1500)
      yield* Effect.forEach([earlier, later], join)
    })
  )

  it.effect("ends that deadlock soon after its first second too, if the later work calls deeper", () =>
    quietly(function* () {
      const { drain, here, join, send, there } = yield* start(serve({ oneAtATime: true }))
      yield* send(Steps.call(here[0], [600]))
      const earlier = yield* send(Steps.call(there[0], [400, [here[1], [900, [there[1], []]]]], patiently))
      const back = [there[2], [[here[2], []]]]
      const later = yield* send(Effect.delay(Steps.call(there[1], [800, back], patiently), 500))
      assert.isBelow(yield* drain, 2000)
      yield* Effect.forEach([earlier, later], join)
    })
  )

  it.effect("moves in time under a steady load of slow handlers on two levels", () =>
    quietly(function* () {
      const { cluster, drain, here, send, there } = yield* start(serve())
      const tree = Steps.call(here[0], [[there[0], [[here[1], [3000]]]]], patiently)
      yield* send(Effect.repeat(Effect.forkScoped(tree), Schedule.spaced(300)))
      const leaf = Steps.call(there[1], [[here[2], [3000], patiently]], patiently)
      yield* send(Effect.repeat(Effect.forkScoped(leaf), Schedule.spaced(300)))
      yield* cluster.advance("4 seconds")
      assert.isBelow(yield* drain, 4700)
    })
  )

  it.effect("makes calls from outside wait for its next owner", () =>
    quietly(function* () {
      const run = (self) => Steps.answer(({ question }) => Effect.as(perform(question), self))
      const { drain, here, join, leaver, send } = yield* start(run)
      yield* send(Steps.call(here[0], [1000]))
      const call = yield* send(Effect.delay(Steps.call(here[1], []), 500))
      yield* drain
      assert.notStrictEqual(yield* join(call), leaver)
    })
  )

  it.effect.each([
    ["handlers elsewhere", (key) => perform([[key, [300]]]), true],
    ["a fiber that has outlived its handler", (key) => Effect.as(Effect.forkScoped(keepCalling(key)), null), false]
  ])("is not held up by the steady calls of %s", ([, handle, isRepeated]) =>
    quietly(function* () {
      const run = () => Steps.answer(({ question }) => (Array.isArray(question) ? perform(question) : handle(question)))
      const { cluster, drain, here, send, there } = yield* start(run)
      // So deep that the handler's calls all have one label.
      const deep = Array.from({ length: 20 }).reduce((request) => [[there[0], request]], here[0])
      const call = Effect.forkScoped(Steps.call(there[0], isRepeated === true ? here[0] : deep))
      yield* send(isRepeated === true ? Effect.repeat(call, Schedule.spaced(50)) : call)
      yield* cluster.advance("1 second")
      assert.isBelow(yield* drain, 1500)
    })
  )

  it.effect.each([
    ["sleep", () => [3000]],
    ["wait for another shard", (there) => [[there[1], [2200]]]],
    ["sleep, and then call it back", (there, here) => [3000, [there[1], [[here[1], []]]]]]
  ])("moves in time under a steady load of handlers that %s for seconds", ([, request]) =>
    quietly(function* () {
      const { cluster, drain, here, send, there } = yield* start(serve())
      const tree = Steps.call(there[0], [[here[0], request(there, here), patiently]], patiently)
      yield* send(Effect.repeat(Effect.forkScoped(tree), Schedule.spaced(300)))
      yield* cluster.advance("4 seconds")
      assert.isBelow(yield* drain, 4700)
    })
  )

  it.effect("takes the late call of a worker for which a handler has been waiting", () =>
    quietly(function* () {
      const run = Effect.fnUntraced(function* () {
        const inWorker = yield* FiberSet.makeRuntime()
        yield* Steps.answer(({ question }) => Fiber.join(inWorker(perform(question))))
      })
      const { drain, here, join, send } = yield* start(run)
      const call = yield* send(Steps.call(here[0], [1500, [here[1], []]], patiently))
      assert.isBelow(yield* drain, 3200)
      yield* join(call)
    })
  )

  it.effect("is not held up by its own workers", () =>
    quietly(function* () {
      const keys = Array.from({ length: 60 }, (_, index) => `k${index}`)
      const targets = [0, 1, 2].map((shard) => keys.find((key) => shardOfKey(key, 3) === shard))
      const workers = Effect.forEach(targets, (key) => Effect.forkScoped(keepCalling(key)))
      const { drain } = yield* start(() => Effect.andThen(serve()(), workers))
      assert.isBelow(yield* drain, 1500)
    })
  )
})

describe("the next owner of a shard", () => {
  /** Notes when a shard starts, and when a handler has cleaned up. */
  const startWatched = Effect.fnUntraced(function* (cleanUp, options?) {
    const events = []
    const note = (event) => Effect.sync(() => void events.push(event))
    const hang = Effect.ensuring(Effect.never, Effect.andThen(cleanUp, note("cleaned up")))
    const run = () =>
      Effect.all([note("started"), Steps.answer(() => hang), Steps.stream(() => Stream.fromEffect(hang))])
    const started = yield* start(run, options)
    events.length = 0
    return { ...started, events }
  })

  it.effect("starts after a handler that was interrupted for the move has cleaned up", () =>
    quietly(function* () {
      const { cluster, drain, events, here, join, send } = yield* startWatched(Effect.sleep("4 seconds"))
      const call = yield* send(Effect.timed(Effect.flip(Steps.call(here[0], null, patiently))))
      yield* drain
      yield* cluster.until(Effect.sync(() => events.length === 2))
      assert.deepStrictEqual(events, ["cleaned up", "started"])
      const [time, failure] = yield* join(call)
      assert.include(failure, { code: "ownerLost" })
      assert.isBelow(Duration.toSeconds(time), 11, "its caller does not wait for that")
    })
  )

  it.effect("starts after a stream's finalizers", () =>
    quietly(function* () {
      const { cluster, drain, events, here, send } = yield* startWatched(Effect.sleep(500))
      yield* send(Stream.runDrain(Steps.subscribe(here[0], null)))
      yield* cluster.advance(200)
      yield* drain
      yield* cluster.until(Effect.sync(() => events.length === 2))
      assert.deepStrictEqual(events, ["cleaned up", "started"])
    })
  )

  it.effect("waits only briefly for a stream that does not close", () =>
    quietly(function* () {
      const { cluster, drain, here, send } = yield* startWatched(Effect.sleep("30 seconds"))
      yield* send(Stream.runDrain(Steps.subscribe(here[0], null)))
      yield* cluster.advance(200)
      assert.isBelow(yield* drain, 2000)
    })
  )

  it.effect("does not wait for a cleanup beyond the time of a stop", () =>
    quietly(function* () {
      const started = yield* startWatched(Effect.sleep("30 seconds"), { handOver: "2 seconds" })
      const { cluster, events, here, leaver, send } = started
      yield* send(Effect.ignore(Steps.call(here[0], null, patiently)))
      yield* cluster.advance(200)
      const sinceMillis = yield* Clock.currentTimeMillis
      yield* Effect.forkScoped(cluster.stop(leaver))
      yield* cluster.until(Effect.sync(() => events.length > 0))
      assert.deepStrictEqual(events, ["started"])
      assert.isBelow((yield* Clock.currentTimeMillis) - sinceMillis, 4000)
    })
  )
})

/** Responds with the time for which the shard has been running. */
const answerAge = () =>
  Effect.flatMap(Clock.currentTimeMillis, (startMillis) =>
    Steps.answer(() => Effect.map(Clock.currentTimeMillis, (nowMillis) => nowMillis - startMillis))
  )

it.effect("a call that waits for a connection to a dead owner goes to the next owner as soon as there is one", () =>
  quietly(function* () {
    const { cluster, here, join, leaver, send } = yield* start(answerAge)
    yield* cluster.crash(leaver)
    // One of them begins to connect shortly before the failover.
    const calls = yield* send(
      Effect.forEach(
        Array.from({ length: 60 }, (_, index) => index * 100),
        (delay) => Effect.delay(Steps.call(here[0], null, patiently), delay),
        { concurrency: "unbounded" }
      )
    )
    assert.isBelow(Math.max(...(yield* join(calls))), 500)
  })
)

it.effect("with `expect`, a new coordinator spreads the shards that one process has kept", () =>
  quietly(function* () {
    const counts = { a: 0, b: 0, c: 0 }
    const count = (self) =>
      Effect.acquireRelease(
        Effect.sync(() => counts[self]++),
        () => Effect.sync(() => counts[self]--)
      )
    const cluster = yield* TestCluster.make({
      membership: "heartbeats",
      layer: (self) => Steps.layer({ expect: 3, run: () => count(self) })
    })
    yield* cluster.advance("6 seconds")
    yield* Effect.forEach(["b", "a"], cluster.stop)
    assert.deepStrictEqual(counts, { a: 0, b: 0, c: 3 })
    yield* Effect.forEach(["a", "b"], cluster.start)
    yield* cluster.until(Effect.sync(() => counts.a === 1 && counts.b === 1))
  })
)
