import { LeaseElection, LeaseStore } from "@coterie/election"
import { makeTickLease } from "@coterie/election/internal/runTick"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer, References } from "effect"
import { TestClock } from "effect/testing"

import { scheduledRun } from "../../../src/features/lead/scheduledRun.ts"

const lease = Duration.seconds(10)

/** Answers no read of the lease. A read of the job's record takes `delay`. */
const unreachableStore = (delay) =>
  Layer.effect(
    LeaseStore,
    Effect.map(LeaseStore, (store) => ({
      ...store,
      read: () => Effect.never,
      notes: { ...store.notes, read: (...names) => Effect.delay(store.notes.read(...names), delay) }
    }))
  ).pipe(Layer.provide(LeaseStore.layerMemory))

for (const delay of ["0 seconds", "3 seconds"])
  it.effect(`--period gives an unreachable store a little over one lease, when each poll takes ${delay}`, () =>
    Effect.gen(function* () {
      const run = yield* scheduledRun("backup", Duration.seconds(1), makeTickLease("backup", lease))
      const waiting = yield* Effect.forkChild(Effect.timed(Effect.flip(run(Effect.never))))
      yield* TestClock.adjust("2 minutes")
      const [took, { code, detail }] = yield* Fiber.join(waiting)
      assert.strictEqual(code, 3)
      assert.match(detail, /the store did not answer for 1\d\.\d s$/)
      assert.isAbove(Duration.toSeconds(took), 10)
      assert.isAtMost(Duration.toSeconds(took), 14)
    }).pipe(
      Effect.provide(Layer.provideMerge(LeaseElection.layer({ self: "a", ttl: lease }), unreachableStore(delay))),
      Effect.provideService(References.MinimumLogLevel, "None")
    )
  )
