/** A replica whose log, link and process a test controls, on `TestClock`. */
import { ConsensusError, type ReadableState, Unavailable } from "@coterie/election"
import { Duration, Effect, Latch } from "effect"

import { gatedRead, trackReplica } from "../../src/index.ts"
import { makeReadCache } from "../../src/reads/readCache.ts"

const refusal = (detail: string) =>
  new ConsensusError({ operation: "readable", group: "g", reason: new Unavailable({ detail }) })

/** Tracks a replica that is 200 ms from its majority. A read answers the position that it saw. */
export const scriptedReplica = Effect.fnUntraced(function* ({ hasVoter = false, intervalMillis = 500 } = {}) {
  const world = {
    committed: 1,
    /** Undefined: it follows the log at once. */
    stuckAt: undefined as number | undefined,
    run: "a",
    isCut: false,
    isDown: false,
    /** Open while the replica answers observations. */
    awake: Latch.makeUnsafe(true),
    voter: "up" as "up" | "slow" | "down" | "hung",
    isLearner: false,
    rounds: 0,
    nearbyRounds: 0,
    observations: 0,
    loads: [] as Array<string>
  }
  const applied = () => world.stuckAt ?? world.committed
  const down = refusal("down")
  const majority = Effect.suspend(() =>
    world.isCut ? Effect.never : Effect.delay(Effect.succeed(world.committed), 200)
  )
  const nearby = Effect.suspend(() => {
    world.nearbyRounds += 1
    return world.isDown || world.isLearner ? Effect.fail(down) : world.awake.whenOpen(majority)
  })
  const replica = yield* trackReplica({
    group: "g",
    hasVoter,
    interval: Duration.millis(intervalMillis),
    idleAfter: Duration.minutes(1),
    confirmed: Effect.suspend(() => {
      world.rounds += 1
      if (world.voter === "up") return majority
      if (world.voter === "slow") return Effect.delay(majority, 1500)
      return Effect.delay(Effect.fail(refusal("the voter is down")), world.voter === "hung" ? 5000 : 0)
    }),
    confirmedNearby: hasVoter ? nearby : undefined,
    readable: Effect.suspend((): Effect.Effect<ReadableState, ConsensusError> => {
      world.observations += 1
      const state = {
        position: applied(),
        run: world.run,
        lastChange: String(applied()),
        survivesRestarts: false
      }
      return world.isDown ? Effect.fail(down) : world.awake.whenOpen(Effect.delay(Effect.succeed(state), 5))
    })
  })
  const see = (servedBy: string) => Effect.sync(() => (servedBy === "replica" ? applied() : world.committed))
  const read = <A = number, E = never>(
    demand: { readonly stalenessMillis: number; readonly after?: number },
    how = see as unknown as (servedBy: string, isFallback?: boolean) => Effect.Effect<A, E>
  ) => Effect.suspend(() => gatedRead(replica, { ...demand, askedAtMillis: replica.nowMillis() }, how))
  /** A cache with a bound of 2 s, whose loads take 100 ms after they have read. */
  const cache = (max = 10) =>
    makeReadCache({
      replica,
      max,
      stalenessMillis: 2000,
      load: (key: string, stalenessMillis) =>
        read({ stalenessMillis }, (servedBy) => {
          world.loads.push(`${key} ${servedBy}`)
          return key === "bad" ? Effect.fail("no") : Effect.tap(see(servedBy), Effect.sleep(100))
        })
    })
  return { world, replica, read, cache }
})
