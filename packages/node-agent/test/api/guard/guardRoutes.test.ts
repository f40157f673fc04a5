import { request } from "node:http"

import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { withAgent } from "../withAgent.ts"

/** What the agent logs as the audit line of this request. */
const audited = (path: string, method: string, body?: object) => {
  const lines: Array<string> = []
  const headers = {
    "coterie-user": "alice",
    "coterie-reason": encodeURIComponent("disk swap\nß"),
    "content-type": "application/json"
  }
  return withAgent(
    (send) => send(path, { method, headers, ...(body === undefined ? {} : { body: JSON.stringify(body) }) }),
    {},
    true,
    lines
  ).pipe(
    Effect.map(
      () =>
        lines
          .map((line) => JSON.parse(line) as { readonly message: unknown })
          .flatMap(({ message }): ReadonlyArray<unknown> => (Array.isArray(message) ? message : [message]))
          .find((part) => Reflect.get(Object(part), "event") === "audit") as object | undefined
    )
  )
}

describe("a change leaves an audit line", () => {
  it.live("with who, what, why and how it ended", () =>
    Effect.map(audited("/v1/leader/transfer", "POST", { to: "n9" }), (line) =>
      assert.deepStrictEqual(line, {
        event: "audit",
        who: "127.0.0.1 (claims to be alice)",
        reason: "disk swap ß",
        change: "POST /v1/leader/transfer",
        wanted: { to: "n9" },
        status: 412
      })
    )
  )

  it.live("without the key that it installs", () => {
    const key = Buffer.alloc(32, "secret").toString("base64")
    return Effect.map(audited("/v1/keyring/install", "POST", { key }), (line) => {
      assert.nestedPropertyVal(line, "change", "POST /v1/keyring/install")
      assert.notInclude(JSON.stringify(line), key)
    })
  })

  it.live("and reading leaves none", () => Effect.map(audited("/v1/status", "GET"), (line) => assert.isUndefined(line)))
})

/** Sends a body of 1 GiB until the other side stops it; says what was answered, and how much was sent. */
const pour = (url: string) =>
  Effect.callback<{ readonly status: number | undefined; readonly bytes: number }>((resume) => {
    const chunk = Buffer.alloc(65_536, "x")
    let bytes = 0
    let status: number | undefined
    const sending = request(url, { method: "POST", headers: { "content-type": "application/json" } })
    const fill = () => {
      while (bytes < 2 ** 30 && !sending.destroyed) {
        bytes += chunk.length
        if (!sending.write(chunk)) return
      }
    }
    sending.on("response", (response) => {
      status = response.statusCode
      response.resume()
    })
    sending.on("drain", fill)
    sending.on("error", () => undefined)
    sending.on("close", () => resume(Effect.succeed({ status, bytes })))
    fill()
  })

describe("a body without end", () => {
  for (const path of ["/health/drain", "/v1/leader/transfer"])
    it.live(`is refused early by ${path}, and nothing is changed`, () =>
      withAgent((send, url) =>
        Effect.gen(function* () {
          const { bytes, status } = yield* pour(`${url}${path}`)
          assert.strictEqual(status, 413)
          assert.isBelow(bytes, 2 ** 24)
          assert.deepInclude((yield* send("/health/drain")).body, { state: "serving" })
        })
      )
    )
})
