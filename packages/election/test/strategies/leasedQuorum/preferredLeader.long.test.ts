/** Which voter leads, with the default timing: a heartbeat of 1 s, a lease of 4 s and a cooldown of 2 minutes. */
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Layer } from "effect"

import { HeartbeatLeaseTransport, LeasedQuorumElection, PromiseStore } from "../../../src/index.ts"
import { ElectionWorld } from "../../../src/testing/index.ts"
import { heartbeatElectionWorld } from "../../support/heartbeatElectionWorld.ts"

/** Runs a test on the voters a, b and c, whose disks outlive them. */
const withVoters = (test) => {
  const promises = new Map()
  const diskOf = (self) =>
    Layer.succeed(PromiseStore, {
      load: Effect.sync(() => promises.get(self) ?? 0),
      save: (promised) => Effect.sync(() => void promises.set(self, promised))
    })
  const running = new Map()
  const leaders = Effect.suspend(() => Effect.filter([...running.keys()], (id) => running.get(id).isLeader))
  return ElectionWorld.use((world) =>
    Effect.gen(() =>
      test({
        start: (id) => Effect.map(world.start(id), (node) => running.set(id, node)),
        crash: (id) => Effect.map(world.crash(id), () => running.delete(id)),
        world,
        term: (id) => Effect.map(running.get(id).leadership, ({ term }) => term),
        /** Lets time pass, and returns who led, in order. "-" stands for no leader. */
        watch: Effect.fnUntraced(function* (seconds: number) {
          const seen = []
          for (let step = 0; step < seconds * 10; step++) {
            yield* world.advance(Duration.millis(100))
            const now = (yield* leaders).join("+") || "-"
            if (now !== seen.at(-1)) seen.push(now)
          }
          return seen.join(" ")
        })
      })
    )
  ).pipe(
    Effect.provide(
      heartbeatElectionWorld((self) =>
        Layer.provide(LeasedQuorumElection.layer(), [HeartbeatLeaseTransport.layer, diskOf(self)])
      )
    )
  )
}

const ids = ["a", "b", "c"]

describe("the voter with the smallest id", () => {
  it.effect("leads when all start together", () =>
    withVoters(function* ({ start, watch }) {
      yield* Effect.forEach(ids, start)
      assert.match(yield* watch(10), /^(- )?a$/)
    })
  )

  it.effect("does not lead without a majority", () =>
    withVoters(function* ({ start, watch }) {
      yield* start("a")
      assert.strictEqual(yield* watch(30), "-")
    })
  )

  it.effect("is followed by the next id about 4 s after its death, in a higher term", () =>
    withVoters(function* ({ crash, start, term, watch }) {
      yield* Effect.forEach(ids, start)
      yield* watch(10)
      const before = yield* term("a")
      yield* crash("a")
      assert.strictEqual(yield* watch(2), "-")
      assert.strictEqual(yield* watch(3), "- b")
      assert.isAbove(yield* term("b"), before)
    })
  )

  it.effect("waits 2 minutes after its return, and anew after each gap", () =>
    withVoters(function* ({ crash, start, watch }) {
      yield* Effect.forEach(ids, start)
      yield* watch(10)
      yield* crash("a")
      yield* watch(10)
      yield* start("a")
      assert.strictEqual(yield* watch(100), "b")
      yield* crash("a")
      yield* watch(5)
      yield* start("a")
      assert.strictEqual(yield* watch(115), "b")
      assert.match(yield* watch(15), /^b (- )?a$/)
    })
  )

  describe.each([0, 0.3, 0.5, 0.8])("leads first when a quorum returns, %s s after a heartbeat,", (phase) => {
    it.effect.each(["b", "c"])("because %s has restarted", (back) =>
      withVoters(function* ({ crash, start, watch }) {
        yield* Effect.forEach(ids, start)
        yield* watch(10)
        yield* Effect.forEach(["b", "c"], crash)
        assert.strictEqual(yield* watch(30 + phase), "a -")
        yield* start(back)
        assert.strictEqual(yield* watch(10), "- a")
      })
    )

    it.effect.each(["b", "c"])("because the network to %s works again", (back) =>
      withVoters(function* ({ crash, start, watch, world }) {
        yield* Effect.forEach(ids, start)
        yield* watch(10)
        yield* crash(back === "b" ? "c" : "b")
        yield* Effect.andThen(world.cut("a", back), world.cut(back, "a"))
        assert.strictEqual(yield* watch(30 + phase), "a -")
        yield* Effect.andThen(world.heal("a", back), world.heal(back, "a"))
        assert.match(yield* watch(10), /^(- )?a$/)
      })
    )
  })
})
