import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Logger } from "effect"

import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import type { Status } from "../../../src/runtime/status/Status.ts"
import { findProblems } from "../../builtIn.ts"
import { AgentServices } from "../../builtInAgent.ts"
import { eventually, makeSwimFleet } from "../../swimFleet.ts"

/** Starts agents that have one key each. */
const makeFleet = Effect.map(makeSwimFleet, (start) => (id: string, key: string) => {
  const membership = { keys: [key], peers: [{ id: "n1" }], interval: "50ms", deadAfter: "1s" }
  return start(id, { membership, election: {} })
})

/** The notices of a kind that an agent has kept, once there are some. */
const noticesAt = (agent: Context.Context<AgentServices>, kind: string) =>
  eventually(
    Effect.map(Context.get(agent, AgentServices).events.recent({ limit: 100 }), (recent) =>
      recent.flatMap((event) => (event._tag === "notice" && event.notice === kind ? [event] : []))
    ),
    (found) => found.length > 0
  )

const problemsAt = (agent: Context.Context<Status>) => findProblems(agent)

describe("a node that is not let in", () => {
  it.live("is told of where it was refused, and tells itself why it cannot join", () =>
    Effect.gen(function* () {
      const start = yield* makeFleet
      const member = yield* start("n1", newSwimKey())
      const stranger = yield* start("n3", newSwimKey())
      const [refused] = yield* noticesAt(member, "PeerRefused")
      assert.deepInclude(refused, { member: "n3", address: "127.0.0.1:3" })
      assert.match(
        refused?.reason ?? "",
        /^n3 at 127\.0\.0\.1:3 was refused \(unknown_key\): key [0-9a-f]{8} is not in the key ring; both nodes need a common key/
      )
      const [failed] = yield* noticesAt(stranger, "JoinFailed")
      assert.match(
        failed?.reason ?? "",
        /^this node cannot join: 127\.0\.0\.1:1: the other side refused: unknown_key; both nodes need a common key/
      )
      // What `coterie status` says, at a member too.
      yield* eventually(problemsAt(stranger), ([first]) => first === failed?.reason)
      yield* eventually(problemsAt(member), (problems) =>
        problems.some((said) => said.startsWith("n3 at 127.0.0.1 was refused (unknown_key)"))
      )
    }).pipe(Effect.provide(Logger.layer([])))
  )
})
