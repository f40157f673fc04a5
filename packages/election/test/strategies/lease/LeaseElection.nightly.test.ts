import { requireEngine } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Duration, Effect, Fiber, Layer, Schedule } from "effect"

import { Election, LeaseElection } from "../../../src/index.ts"
import { hangEngine, leaseEngines } from "../../support/leaseEngines.ts"
import { present } from "../../support/present.ts"

const timing = { ttl: Duration.seconds(2), poll: Duration.millis(200) }

const nowMillis = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

const until = (condition: Effect.Effect<boolean>) =>
  condition.pipe(
    Effect.repeat({ until: (holds) => holds, schedule: Schedule.spaced("5 millis") }),
    Effect.timeout("20 seconds")
  )

const leaderOf = (nodes: ReadonlyArray<Election["Service"]>) =>
  Effect.map(
    Effect.filter(nodes, ({ isLeader }) => isLeader),
    ([leader]) => leader
  )

for (const [engine, start] of leaseEngines) {
  describe.skipIf(!requireEngine(engine, `elections in ${engine}`).available)(`LeaseElection in ${engine}`, () => {
    const makeNodes = Effect.gen(function* () {
      const running = yield* start()
      const nodes = yield* Effect.forEach(["a", "b", "c"], (self) =>
        Effect.map(
          Layer.build(LeaseElection.layer({ self, ...timing }).pipe(Layer.provide(running.store))),
          (context) => Context.get(context, Election)
        )
      )
      yield* until(Effect.map(leaderOf(nodes), (leader) => leader !== undefined))
      return { running, nodes, leader: present(yield* leaderOf(nodes)) }
    })

    it.live("an engine that hangs ends leadership by the deadline, and somebody leads again once it is back", () =>
      Effect.gen(function* () {
        const { leader, nodes, running } = yield* makeNodes
        const { term } = yield* leader.leadership
        const work = yield* Effect.forkChild(leader.whileLeader(Effect.never))
        const goOn = yield* hangEngine(running)
        const hungAt = yield* nowMillis
        let ledAt = hungAt
        // The time before each look counts: a busy machine looks late, and sees nobody lead for longer.
        for (let at = hungAt; yield* leader.isLeader; at = yield* nowMillis) {
          ledAt = at
          yield* Effect.sleep("5 millis")
        }
        // The lease less its guard of 100 ms.
        assert.isAtMost(ledAt - hungAt, 1900)
        const lost = yield* Effect.flip(Fiber.join(work))
        assert.strictEqual(lost.term, term)
        yield* goOn
        yield* until(Effect.map(leaderOf(nodes), (next) => next !== undefined))
        const { term: next } = yield* present(yield* leaderOf(nodes)).leadership
        assert.isAbove(next, term)
      }).pipe(Effect.scoped)
    )
  })
}
