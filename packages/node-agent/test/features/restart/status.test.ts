import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { withAgent } from "../../api/withAgent.ts"

it.live("status shows a restart that has stopped in a turn, until it is cancelled", () =>
  withAgent((send) =>
    Effect.gen(function* () {
      const order = (method, body) =>
        send("/v1/restart", {
          method,
          headers: { "content-type": "application/json" },
          body: JSON.stringify({ runner: "test", ...body })
        })
      const isShown = Effect.map(send("/v1/status"), ({ body }) =>
        JSON.stringify(body).includes("a restart has stopped at r2")
      )
      yield* order("POST", { nodes: ["r2"] })
      yield* order("PUT", { progress: { done: [], left: ["r2"], inTurn: ["r2"], started: { node: "r2" } } })
      assert.isFalse(yield* isShown)
      yield* order("PUT", { stops: true })
      assert.isTrue(yield* isShown)
      yield* send("/v1/restart", { method: "DELETE" })
      assert.isFalse(yield* isShown)
    })
  )
)
