import { freePorts } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { withAgent } from "../../api/withAgent.ts"

const freeAddress = Effect.promise(async () => `127.0.0.1:${(await freePorts(1))[0]}`)

it.live("api.probes answers the probes as api.ops does, and nothing else", () =>
  Effect.gen(function* () {
    const probes = yield* freeAddress
    const status = (path: string, method = "GET") =>
      Effect.promise(async () => (await fetch(`http://${probes}${path}`, { method })).status)
    yield* withAgent(
      Effect.fnUntraced(function* (send) {
        for (const path of ["/health/live", "/health/startup", "/health/ready?from=lb", "/readyz"])
          for (const method of ["GET", "HEAD", "OPTIONS"])
            assert.strictEqual(yield* status(path, method), 200, `${method} ${path}`)
        for (const path of ["/", "/metrics", "/leader", "/v1/status", "/openapi.json", "/health/drain"])
          assert.strictEqual(yield* status(path), 404, path)
        assert.strictEqual(yield* status("/health/drain", "POST"), 404)
        assert.strictEqual(yield* status("/health/ready"), 200)

        yield* send("/health/drain", { method: "POST" })
        assert.deepStrictEqual([yield* status("/health/ready"), yield* status("/health/live")], [503, 200])
      }),
      { api: { ops: "127.0.0.1:0", probes } },
      false
    )
  })
)

it.live("api.probes cannot share the address of another listener", () =>
  Effect.gen(function* () {
    const address = yield* freeAddress
    const refusal = yield* Effect.flip(withAgent(() => Effect.void, { api: { ops: address, probes: address } }))
    assert.include(refusal.message, `api.probes: is the same address as api.ops (${address})`)
  })
)
