import { HeartbeatLeaseTransport, LeasedQuorumElection, PromiseStore, PromiseStoreFailed } from "@coterie/election"
import { HeartbeatMembership } from "@coterie/membership"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { TestClock } from "effect/testing"

import { BareShards } from "../../support/BareShards.ts"

const pass = (seconds: number) => Effect.replicateEffect(TestClock.adjust(250), 4 * seconds, { discard: true })

it.effect("a voter without a state file is ready only once it has stored a vote", () =>
  Effect.gen(function* () {
    const network = yield* makeMemoryNetwork
    const peers = ["a", "b", "c"].map((id) => ({ id, address: id }))
    const ready = new Set()
    const refusing = new Set()
    const save = (self) => () =>
      refusing.has(self)
        ? Effect.fail(new PromiseStoreFailed({ operation: "save", location: self, cause: "the disk is full" }))
        : Effect.void
    const scope = yield* Scope.make()
    for (const { id: self } of peers) {
      const layer = BareShards.layer({ name: "rooms", shards: 3, run: () => Effect.void }).pipe(
        Layer.provide(LeasedQuorumElection.layer({ lease: "4 seconds" })),
        Layer.provide([
          HeartbeatLeaseTransport.layer,
          Layer.succeed(PromiseStore, { load: Effect.succeed(0), save: save(self) })
        ]),
        Layer.provide(HeartbeatMembership.layer({ cluster: "test", self, peers })),
        Layer.provide(network.layer(self)),
        Layer.fresh
      )
      if (self === "c") refusing.add(self)
      const shards = Context.get(yield* Layer.buildWithScope(layer, scope), BareShards)
      yield* Effect.forkChild(Effect.map(shards.ready, () => ready.add(self)))
    }
    yield* Effect.addFinalizer(() => Effect.andThen(Effect.forkDetach(Scope.close(scope, Exit.void)), pass(30)))

    yield* pass(20)
    assert.sameMembers([...ready], ["a", "b"])
    refusing.clear()
    yield* pass(3)
    assert.sameMembers([...ready], ["a", "b", "c"])
  })
)
