import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { checkAddress } from "../../../../src/features/sql/listener/listen.ts"

it.effect("the listener accepts only loopback addresses", () =>
  Effect.gen(function* () {
    const hosts = ["127.0.0.1", "127.1.2.3", "::1", "localhost", "0.0.0.0", "::", "192.0.2.1", "127.example.invalid"]
    const accepted = yield* Effect.filter(hosts, (host) => Effect.isSuccess(checkAddress({ host, port: 0 })))
    assert.deepStrictEqual(accepted, hosts.slice(0, 4))
  })
)
