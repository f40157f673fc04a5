import { Election, LeaderNote } from "@coterie/election"
import { HeartbeatMembership, PeerCalls, VersionedDocument } from "@coterie/membership"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, References, Stream } from "effect"
import { TestClock } from "effect/testing"

import { nothingDecided } from "../../src/overrides/core/decided.ts"
import { LeaderOverrides } from "../../src/overrides/LeaderOverrides.ts"
import { Decided, Overrides } from "../../src/overrides/Overrides.ts"

it.effect("a node whose leader cannot answer asks for the ages of decisions about once a minute", () =>
  Effect.gen(function* () {
    const network = yield* makeMemoryNetwork
    const peers = ["a", "b"].map((id) => ({ id, address: id }))
    const member = (self: string) =>
      HeartbeatMembership.layer({ cluster: "test", self, peers }).pipe(Layer.provide(network.layer(self)))

    const leader = yield* Layer.build(member("b"))
    const initial = { value: { ...nothingDecided, version: 1 }, version: 1 }
    yield* Effect.provideContext(VersionedDocument.make({ name: "decisions-full", schema: Decided, initial }), leader)
    let questions = 0
    yield* Context.get(leader, PeerCalls).answer("decisions", () =>
      Effect.sync(() => {
        questions++
        return { _tag: "Failure", failure: { _tag: "DecisionsUnavailable", detail: "not ready" } }
      })
    )

    const election = Layer.mock(Election, {
      self: "a",
      termsFence: true,
      leadership: Effect.succeed({ leader: "b", term: 1 }),
      whileLeader: () => Effect.never
    })
    const follower = yield* Layer.build(
      Layer.provide(LeaderOverrides.layer, [member("a"), election, Layer.mock(LeaderNote, {})])
    )
    const { decisionsMade = Stream.empty } = Context.get(follower, Overrides)
    yield* Effect.forkScoped(Stream.runDrain(decisionsMade))
    yield* TestClock.adjust("2 minutes")
    questions = 0
    yield* TestClock.adjust("2 minutes")
    assert.strictEqual(questions, 2)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)
