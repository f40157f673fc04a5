import { Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Fiber, Layer, Logger, Random, Schema, Stream } from "effect"
import { TestClock } from "effect/testing"

import { Election } from "../../src/index.ts"
import { TestCluster } from "../../src/testing/index.ts"

const quietly = (test) => Effect.gen(test).pipe(Effect.scoped, Effect.provide(Logger.layer([])))
const failureOf = (effect) => Effect.map(Effect.exit(effect), String)
const leadership = Election.use((election) => election.leadership)
const stateOf = (node) =>
  Membership.use(({ members }) => Effect.map(members, (all) => all.find(({ id }) => id === node)?.state))
const layer = () => Layer.empty

describe.each(["swim", "heartbeats"] as const)("a test cluster over %s", (membership) => {
  it.effect("elects another leader during a partition, which the old one follows after the heal", () =>
    quietly(function* () {
      const cluster = yield* TestCluster.make({ membership, layer, nodes: ["a", "b", "c", "d"] })
      yield* cluster.advance("10 seconds")
      assert.strictEqual(yield* cluster.leader, "a")
      yield* cluster.partition(["a", "d"])
      yield* cluster.advance("20 seconds")
      assert.strictEqual(yield* cluster.leader, "b")
      assert.isUndefined((yield* cluster.run("d", leadership)).leader)
      assert.strictEqual(yield* cluster.run("d", stateOf("a")), "alive")
      yield* cluster.heal
      yield* cluster.until(Effect.map(cluster.run("d", leadership), ({ leader }) => leader !== undefined))
    })
  )

  it.effect("keeps the votes through a crash of all nodes", () =>
    quietly(function* () {
      const cluster = yield* TestCluster.make({ membership, layer })
      const before = yield* cluster.run(yield* cluster.leader, leadership)
      yield* Effect.forEach(["a", "b", "c"], cluster.crash)
      yield* Effect.forEach(["a", "b", "c"], cluster.restart)
      assert.isAbove((yield* cluster.run(yield* cluster.leader, leadership)).term, before.term)
    })
  )

  it.effect("runs finalizers and leaves at a stop, and does neither at a crash", () =>
    quietly(function* () {
      const closed = []
      const closing = (self) =>
        Layer.effectDiscard(
          Effect.addFinalizer(() =>
            Effect.delay(
              Effect.sync(() => closed.push(self)),
              500
            )
          )
        )
      yield* Effect.gen(function* () {
        const cluster = yield* TestCluster.make({ membership, layer: closing, nodes: ["a", "b", "c", "d"] })
        yield* cluster.advance("5 seconds")
        yield* cluster.stop("a")
        yield* cluster.crash("b")
        assert.strictEqual(yield* cluster.run("c", stateOf("a")), "left")
        yield* cluster.until(Effect.map(cluster.run("c", stateOf("b")), (state) => state === "dead"))
        assert.deepStrictEqual(closed, ["a"])
      }).pipe(Effect.scoped)
      assert.sameMembers(closed, ["a", "b", "c", "d"])
    })
  )

  it.effect("halts a crashed node's timers and handlers, and not the handlers that it has called", () =>
    quietly(function* () {
      const done = []
      const slow = PeerCall.make({ name: "slow", timeout: "5 seconds" })
      const work = (what) => Effect.map(Effect.sleep("2 seconds"), () => void done.push(what))
      const serving = (self) => Layer.effectDiscard(PeerCalls.use((calls) => slow.serve(calls, () => work(self))))
      const cluster = yield* TestCluster.make({ membership, layer: serving })
      const call = (peer) => Effect.forkDetach(PeerCalls.use((calls) => slow.call(calls, peer)))
      yield* cluster.advance("5 seconds")
      yield* cluster.run("a", Effect.andThen(call("b"), Effect.forkDetach(work("timer"))))
      yield* cluster.run("c", call("a"))
      yield* cluster.advance("1 second")
      yield* cluster.crash("a")
      yield* cluster.advance("5 seconds")
      assert.deepStrictEqual(done, ["b"])
    })
  )

  it.effect("lets the others hear nothing more of a crashed node", () =>
    quietly(function* () {
      const cluster = yield* TestCluster.make({ membership, layer })
      yield* cluster.advance("3 seconds")
      yield* cluster.crash("b")
      const heard = Membership.use(({ changes }) =>
        Stream.runCollect(Stream.interruptWhen(changes, Effect.sleep("20 seconds")))
      )
      const changes = (yield* cluster.run("c", heard)).map(({ kind, member }) => `${member.id} ${kind}`)
      assert.deepStrictEqual(
        changes.filter((change) => change !== "b suspected"),
        ["b failed"]
      )
    })
  )

  it.effect("repeats a run with its seed, and varies it with another", () =>
    quietly(function* () {
      const trace = Effect.fnUntraced(
        function* (seed: number) {
          const lines = []
          const record = (self) =>
            Effect.gen(function* () {
              const changes = Stream.merge(
                (yield* Election).changes,
                Stream.map((yield* Membership).changes, ({ kind }) => kind)
              )
              const note = Effect.fnUntraced(function* (change: unknown) {
                lines.push([self, change, yield* Clock.currentTimeMillis, yield* Random.next])
              })
              yield* Effect.forkScoped(Stream.runForEach(changes, note))
            }).pipe(Layer.effectDiscard)
          const cluster = yield* TestCluster.make({ membership, seed, layer: record })
          yield* cluster.crash(yield* cluster.leader)
          yield* cluster.partition([yield* cluster.leader])
          yield* cluster.advance("10 seconds")
          return [...lines]
        },
        Effect.scoped,
        Effect.provide(TestClock.layer(), { local: true })
      )
      const first = yield* trace(7)
      assert.deepStrictEqual(yield* trace(7), first)
      assert.notDeepEqual(yield* trace(8), first)
    })
  )
})

describe("a test cluster", () => {
  class Count extends Context.Service<Count, { starts: number }>()(
    "@coterie/election/test/testing/TestCluster.long.test/Count"
  ) {}

  it.effect("builds a layer at each start, and shares the test's services", () =>
    quietly(function* () {
      const count = { starts: 0 }
      const counting = Layer.effectDiscard(Count.useSync((shared) => shared.starts++))
      const cluster = yield* TestCluster.make({ layer: () => counting, stopped: ["c"] }).pipe(
        Effect.provideService(Count, count)
      )
      assert.strictEqual(count.starts, 2)
      yield* cluster.start("c")
      yield* cluster.restart("a")
      assert.strictEqual(count.starts, 4)
    })
  )

  it.effect("starts layers that wait for a leader", () =>
    quietly(function* () {
      const elected = Election.use(({ changes }) =>
        Stream.runHead(Stream.filter(changes, ({ leader }) => leader !== undefined))
      )
      const cluster = yield* TestCluster.make({ layer: () => Layer.effectDiscard(elected) })
      assert.isDefined((yield* cluster.run("c", leadership)).leader)
    })
  )

  it.effect("fails a start with the layer's error, and can try again", () =>
    quietly(function* () {
      let isBroken = true
      const broken = () => Layer.effectDiscard(isBroken ? Effect.fail("no disk") : Effect.void)
      assert.strictEqual(yield* Effect.flip(TestCluster.make({ layer: broken })), "no disk")
      const cluster = yield* TestCluster.make({ layer: broken, nodes: ["a"], stopped: ["a"] })
      assert.strictEqual(yield* Effect.flip(cluster.start("a")), "no disk")
      isBroken = false
      yield* cluster.start("a")
      assert.strictEqual(yield* cluster.leader, "a")
    })
  )

  const forks = { forkScoped: Effect.forkScoped, forkDetach: Effect.forkDetach }
  it.effect.each(Object.keys(forks).flatMap((fork) => ["stop", "crash"].map((how) => [fork, how])))(
    "ends the work that a layer or a run has started, with its node: %s",
    ([fork, how]) =>
      quietly(function* () {
        const seen = { writes: 0, finalized: 0 }
        const work = Effect.sync(() => seen.writes++).pipe(
          Effect.delay(100),
          Effect.forever,
          Effect.ensuring(
            Effect.delay(
              Effect.sync(() => seen.finalized++),
              50
            )
          ),
          forks[fork]
        )
        yield* Effect.gen(function* () {
          const cluster = yield* TestCluster.make({
            layer: (self) => (self === "a" ? Layer.effectDiscard(work) : layer())
          })
          yield* cluster.run("a", work)
          yield* cluster.until(Effect.sync(() => seen.writes > 20))
          yield* cluster[how]("a")
          seen.writes = 0
          yield* cluster.advance("1 second")
          assert.deepStrictEqual(seen, { writes: 0, finalized: how === "stop" ? 2 : 0 })
        }).pipe(Effect.scoped)
        assert.deepStrictEqual(seen, { writes: 0, finalized: 2 })
      })
  )

  it.effect("stops a node although one of its detached fibers does not end", () =>
    Effect.gen(function* () {
      let ticks = 0
      const stubborn = Effect.uninterruptible(
        Effect.forever(
          Effect.delay(
            Effect.sync(() => ticks++),
            "1 second"
          )
        )
      )
      const cluster = yield* TestCluster.make({ layer: () => Layer.empty })
      yield* cluster.run("a", Effect.forkDetach(stubborn, { startImmediately: true }))
      yield* cluster.stop("a")
      const atStop = ticks
      yield* cluster.advance("5 seconds")
      assert.strictEqual(ticks, atStop)
    })
  )

  it.effect("ends a run's work when the run is interrupted, or its caller's scope closes", () =>
    quietly(function* () {
      const cluster = yield* TestCluster.make({ layer })
      let writes = 0
      const work = Effect.sync(() => writes++).pipe(Effect.delay(100), Effect.forever)
      yield* Effect.scoped(cluster.run("a", Effect.forkScoped(work)))
      yield* Effect.timeoutOption(cluster.run("a", work), 250)
      yield* cluster.advance("1 second")
      assert.strictEqual(writes, 2)
    })
  )

  it.effect("fails a run and a start at once when their node ends", () =>
    quietly(function* () {
      const cluster = yield* TestCluster.make({
        layer: (self) => (self === "c" ? Layer.effectDiscard(Effect.never) : layer()),
        stopped: ["c"]
      })
      const waits = [cluster.run("a", Effect.never), cluster.run("b", Effect.never), cluster.start("c")]
      const failures = yield* Effect.forkChild(Effect.forEach(waits, failureOf, { concurrency: "unbounded" }))
      yield* cluster.advance("1 second")
      const before = yield* Clock.currentTimeMillis
      yield* Effect.all([cluster.stop("a"), cluster.crash("c")])
      assert.include(yield* failureOf(cluster.run("b", cluster.crash("b"))), "b crashed")
      const [a, b, c] = yield* Fiber.join(failures)
      assert.include(a, "a stopped while the test was waiting for an effect on a")
      assert.include(b, "b crashed while the test was waiting for an effect on b")
      assert.include(c, "c crashed while the test was waiting for c to start")
      assert.isBelow((yield* Clock.currentTimeMillis) - before, 5000)
    })
  )

  it.effect("reaches a node that has started at a fraction of a millisecond", () =>
    quietly(function* () {
      const greet = PeerCall.make({ name: "greet", reply: Schema.String })
      const serve = Layer.effectDiscard(PeerCalls.use((calls) => greet.serve(calls, () => Effect.succeed("hello"))))
      const cluster = yield* TestCluster.make({ layer: () => serve, stopped: ["c"] })
      yield* cluster.advance(0.123456)
      yield* cluster.start("c")
      yield* cluster.advance("5 seconds")
      const asking = PeerCalls.use((calls) => greet.call(calls, "c", undefined))
      assert.strictEqual(yield* cluster.run("a", asking), "hello")
    })
  )

  it.effect("advances by the given time, however many methods are waiting", () =>
    quietly(function* () {
      const cluster = yield* TestCluster.make({ layer })
      for (const node of ["a", "b", "c"]) yield* Effect.forkChild(cluster.run(node, Effect.never))
      yield* Effect.forkChild(cluster.advance("1 minute"))
      for (const millis of [1003, 1, 0.1, 250]) {
        const before = yield* Clock.currentTimeMillis
        yield* cluster.advance(millis)
        assert.closeTo((yield* Clock.currentTimeMillis) - before, millis, 0.001)
      }
    })
  )

  it.effect("says what it waited for, and what a test got wrong", () =>
    quietly(function* () {
      const cluster = yield* TestCluster.make({ layer, stopped: ["b", "c"], timeout: "5s", seed: 3 })
      assert.include(yield* failureOf(cluster.leader), "waited 5s of virtual time for a leader (seed 3)")
      assert.include(yield* failureOf(cluster.run("a", Effect.never)), "for an effect on a")
      assert.include(yield* failureOf(cluster.start("a")), "a is already running")
      assert.include(yield* failureOf(cluster.crash("b")), "b is not running")
      assert.include(yield* failureOf(cluster.partition(["x"])), "there is no node x; the nodes are a, b, c")
      assert.include(yield* failureOf(TestCluster.make({ layer, voters: ["x"] })), "voters must be among the nodes")
    })
  )

  it.live("asks for a TestClock", () =>
    quietly(function* () {
      assert.include(yield* failureOf(TestCluster.make({ layer })), "provide TestClock.layer()")
    })
  )
})
