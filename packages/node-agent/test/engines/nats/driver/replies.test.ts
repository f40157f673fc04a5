import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { decodeRoutes } from "../../../../src/engines/nats/driver/replies.ts"

it.effect("a route that was not pinged yet says 0s, which is no round trip, and not the nearest", () =>
  Effect.gen(function* () {
    const routes = [
      { remote_id: "A", rtt: "0s" },
      { remote_id: "A", rtt: "20.4ms" },
      { remote_id: "B", rtt: "0s" }
    ]
    const text = JSON.stringify({ server: { name: "n1", id: "ID" }, data: { routes } })
    assert.deepStrictEqual(
      [...(yield* decodeRoutes("ROUTEZ", text)).routes],
      [
        ["A", 20.4],
        ["B", undefined]
      ]
    )
  })
)
