import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Duration, Effect, References } from "effect"

import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { Health } from "../../../src/Health.ts"
import { AgentServices } from "../../builtInAgent.ts"
import { eventually, makeSwimFleet } from "../../swimFleet.ts"

const deadAfter = Duration.millis(200)

const makeFleet = Effect.map(
  makeSwimFleet,
  (start) => (id: string, key: string) =>
    start(id, {
      membership: { keys: [key], interval: "20ms", deadAfter: "200ms" },
      election: { strategy: "none" }
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)

const isReady = (phase: string | undefined) => phase === undefined

describe("on SWIM a node is ready", () => {
  it.effect("as the first of its cluster after a while, and as the second when it is in it", () =>
    Effect.gen(function* () {
      const start = yield* makeFleet
      const key = newSwimKey()
      const startedMillis = yield* Clock.currentTimeMillis
      const first = Context.get(yield* start("n1", key), Health)
      yield* eventually(first.startup, isReady)
      assert.isAtLeast((yield* Clock.currentTimeMillis) - startedMillis, Duration.toMillis(deadAfter))
      const second = yield* start("n2", key)
      yield* eventually(Context.get(second, Health).startup, isReady)
      const { membership } = Context.get(second, AgentServices)
      assert.lengthOf(yield* membership.members, 2)
    }).pipe(withVirtualTime)
  )

  it.effect("but not while it has another key than its seeds", () =>
    Effect.gen(function* () {
      const start = yield* makeFleet
      yield* start("n1", newSwimKey())
      const lockedOut = yield* start("n3", newSwimKey())
      const { startup, uptime } = Context.get(lockedOut, Health)
      const { swim } = Context.get(lockedOut, AgentServices)
      yield* eventually(
        swim?.health ?? Effect.die("no SWIM"),
        ({ lastJoin, phase }) => lastJoin === "refused" && phase === "member"
      )
      yield* eventually(uptime, (time) => Duration.isGreaterThan(time, Duration.times(deadAfter, 5)))
      assert.strictEqual(yield* startup, "join")
    }).pipe(withVirtualTime)
  )
})
