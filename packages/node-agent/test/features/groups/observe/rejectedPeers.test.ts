/** Agents that are not members although they should be: all others say the same of them. */
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { type Context, Effect, Exit, References, Scope } from "effect"

import { newSwimKey } from "../../../../src/config/sections/swimKey.ts"
import type { Status } from "../../../../src/runtime/status/Status.ts"
import { findProblems } from "../../../builtIn.ts"
import { eventually, makeSwimFleet } from "../../../swimFleet.ts"

/** Waits until each names exactly these problems. */
const say = (all: ReadonlyArray<Context.Context<Status>>, ...sentences: ReadonlyArray<string>) =>
  Effect.forEach(all, (one) =>
    eventually(findProblems(one), (problems) => JSON.stringify(problems) === JSON.stringify(sentences))
  )

describe("an agent whose name differs from the listed one by its case", () => {
  it.effect("is named by all, itself included, until it has the right name", () =>
    Effect.gen(function* () {
      const start = yield* makeSwimFleet
      const keys = [newSwimKey()]
      const peers = ["n1", "n2", "n3"].map((id) => ({ id }))
      const agent = (id: string) =>
        start(id, {
          membership: { keys, peers, mode: "swim", profile: "local", interval: "200ms", deadAfter: "1s" },
          election: { strategy: "voters" }
        })
      const misnamed = yield* Scope.make()
      const agents = [
        yield* agent("n1"),
        yield* agent("n2"),
        yield* Effect.provideService(agent("N3"), Scope.Scope, misnamed)
      ]
      yield* say(
        agents,
        "agent N3 is running at the address of n3: correct node.id there, or membership.peers everywhere"
      )
      yield* Scope.close(misnamed, Exit.void)
      yield* say([...agents.slice(0, 2), yield* agent("n3")])
      assert.lengthOf(agents, 3)
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None"), withVirtualTime)
  )
})
