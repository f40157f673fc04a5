import { Membership } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, References, Scope } from "effect"

import { Groups } from "../../../../src/features/groups/Groups.ts"
import { makeHandOvers } from "../../../../src/features/slots/preferred/makeHandOvers.ts"
import { HandOverFailed } from "../../../../src/runtime/engines/HandOver.ts"

const copies = ["a:1", "b:1"].map((member) => ({ member, canLead: true, state: "current", rank: 100 }))
const group = { kind: "group", name: "main", rule: "promotion", leader: "a:1", term: 3, copies }
const reading = { members: [], groups: [group], findings: [], unchecked: [] }
const watch = { fresh: Effect.succeed(reading), refresh: Effect.void, latest: () => reading }
const wanted = { group: "main", to: "b:1" }

/** The handovers of an agent whose engine does `run`. All agents with the same `metadata` see each other's labels. */
const agent = (run, metadata = {}) =>
  makeHandOvers(() => ({ run: () => run }), watch).pipe(
    Effect.provideService(Groups, { observer: { noteHandOver: () => Effect.succeed(() => Effect.void) } }),
    Effect.provideService(Membership, {
      self: "n1",
      members: Effect.succeed([{ id: "n1", metadata }]),
      setMetadata: (next) => Effect.sync(() => Object.assign(metadata, next))
    })
  )

describe("an agent's handover under Sentinel", () => {
  it.effect("that failed is known to the other agents until the primary changes", () =>
    Effect.gen(function* () {
      const metadata = {}
      const failure = new HandOverFailed({ kind: "unknown", detail: "run CLIENT UNPAUSE" })
      const [first, other] = [yield* agent(failure, metadata), yield* agent(failure, metadata)]
      assert.isFalse(yield* other.hasFailed(group))
      assert.include(yield* first.promote(wanted, {}), { outcome: "unknown", note: "run CLIENT UNPAUSE" })
      assert.isTrue(yield* other.hasFailed(group))
      assert.isFalse(yield* other.hasFailed({ ...group, term: 4 }))
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
  )

  it.effect("ends before the agent stops, even if its caller is gone", () =>
    Effect.gen(function* () {
      const [scope, promoted] = [yield* Scope.make(), yield* Deferred.make()]
      const { promote } = yield* Scope.provide(agent(Deferred.await(promoted)), scope)
      yield* Effect.forkDetach(promote(wanted, {}), { startImmediately: true })
      const stop = yield* Effect.forkChild(Scope.close(scope, Exit.void), { startImmediately: true })
      const hadStopped = stop.pollUnsafe() !== undefined
      yield* Deferred.succeed(promoted, "b:1")
      yield* Fiber.join(stop)
      assert.isFalse(hadStopped)
    })
  )
})
