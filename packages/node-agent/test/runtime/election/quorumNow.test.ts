import { Membership } from "@coterie/membership"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, References, Scope } from "effect"

import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { PeerNetwork } from "../../../src/peers/PeerNetwork.ts"
import { quorumNow } from "../../../src/runtime/election/quorumNow.ts"
import { AgentServices } from "../../builtInAgent.ts"
import { eventually, makeSwimFleet } from "../../swimFleet.ts"

describe("the quorum of the agents", () => {
  it.effect("counts no voter that has left, from the moment in which the members show it", () =>
    Effect.gen(function* () {
      const start = yield* makeSwimFleet
      const keys = [newSwimKey()]
      const peers = ["n1", "n2", "n3"].map((id) => ({ id }))
      const agent = (id: string) =>
        start(id, {
          // An election hears of a voter for so long after it has gone.
          membership: { keys, peers, mode: "swim", profile: "local", interval: "200ms", deadAfter: "1m" },
          election: { strategy: "voters" }
        })
      const blocks = Context.get(yield* agent("n1"), AgentServices)
      yield* agent("n2")
      const third = yield* Scope.make()
      yield* Effect.provideService(agent("n3"), Scope.Scope, third)
      const { election, membership } = blocks
      if (election === undefined) return assert.fail("no election")
      const quorum = quorumNow(election).pipe(
        Effect.provideService(Membership, membership),
        Effect.provideService(PeerNetwork, { agents: { config: () => blocks.config } } as never)
      )
      yield* eventually(quorum, ({ alive }) => alive === 3)
      yield* Scope.close(third, Exit.void)
      yield* eventually(membership.members, (members) =>
        members.some(({ id, state }) => id === "n3" && state === "left")
      )
      assert.deepStrictEqual(yield* quorum, { alive: 2, needed: 2, present: true })
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None"), withVirtualTime)
  )
})
