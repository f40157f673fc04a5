import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, References } from "effect"
import { HttpServerRequest, HttpServerResponse } from "effect/http"

import { Caller } from "../../src/api/Caller.ts"
import { forwardTo } from "../../src/api/forward.ts"
import type { CurrentConfig } from "../../src/config/CurrentConfig.ts"
import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { Health } from "../../src/Health.ts"
import { PeerNetwork } from "../../src/peers/PeerNetwork.ts"
import { AgentServices } from "../builtInAgent.ts"
import { eventually, makeSwimFleet } from "../swimFleet.ts"

/** Two agents that know each other. */
const pair = Effect.fnUntraced(function* (
  trust: { readonly keys: ReadonlyArray<string> } | { readonly plaintext: true }
) {
  const start = yield* makeSwimFleet
  const agent = (id: string) =>
    start(id, {
      membership: { ...trust, mode: "swim", profile: "local", interval: "20ms", deadAfter: "1s" },
      election: { strategy: "none" }
    })
  const n1 = yield* agent("n1")
  const n2 = yield* agent("n2")
  const { membership } = Context.get(n1, AgentServices)
  yield* eventually(membership.members, (members) => members.length === 2)
  return { n1, n2 }
})

/** What n1 answers after it had `node` answer this request. */
const forwarded = (
  n1: Context.Context<CurrentConfig | PeerNetwork>,
  node: string,
  path: string,
  caller: Caller = { who: "alice@127.0.0.1" }
) =>
  forwardTo(node).pipe(
    Effect.provideContext(n1),
    Effect.provideService(
      HttpServerRequest.HttpServerRequest,
      HttpServerRequest.fromWeb(new Request(`http://n1${path}`, { method: "POST", body: "" }))
    ),
    Effect.provideService(Caller, caller),
    Effect.flatMap((response) =>
      Effect.promise(async () => {
        const { body, status } = HttpServerResponse.toWeb(response)
        return { status, text: await new Response(body).text() }
      })
    )
  )

const quiet = Effect.provideService(References.MinimumLogLevel, "None")

describe("a request for another node", () => {
  it.effect("is answered there, errors included", () =>
    Effect.gen(function* () {
      const { n1, n2 } = yield* pair({ keys: [newSwimKey()] })
      assert.strictEqual((yield* forwarded(n1, "n2", "/health/drain")).status, 202)
      assert.notStrictEqual((yield* Context.get(n2, Health).drainState)._tag, "Serving")
      const refused = yield* forwarded(n1, "n2", "/v1/members/n1/force-leave")
      assert.strictEqual(refused.status, 409)
      assert.include(refused.text, "urn:coterie:member-not-dead")
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("is refused between agents without keys", () =>
    Effect.gen(function* () {
      const { n1, n2 } = yield* pair({ plaintext: true })
      const { status, text } = yield* forwarded(n1, "n2", "/health/drain")
      assert.strictEqual(status, 403)
      assert.include(text, "membership.keys_file")
      // Nor does n2 listen to one that asks all the same.
      const asked = yield* Effect.flip(
        Context.get(n1, PeerNetwork).calls.call("n2", {
          name: "api.request",
          payload: {},
          timeout: "1 second"
        })
      )
      assert.strictEqual(asked.kind, "refused")
      assert.strictEqual((yield* Context.get(n2, Health).drainState)._tag, "Serving")
    }).pipe(quiet, withVirtualTime)
  )

  it.effect("is handed on only once", () =>
    Effect.gen(function* () {
      const { n1 } = yield* pair({ keys: [newSwimKey()] })
      const answer = yield* forwarded(n1, "n2", "/health/drain", { who: "alice", via: "n3" })
      assert.deepStrictEqual([answer.status, /try again/.test(answer.text)], [503, true])
    }).pipe(quiet, withVirtualTime)
  )
})
