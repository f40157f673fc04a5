import { appendFile, writeFile } from "node:fs/promises"

import { assert, describe, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import type { OpenApi } from "effect/http-api"

import { newToken, tokenLine } from "../../src/config/files/apiTokens.ts"
import type { Role } from "../../src/core/roles.ts"
import { temporaryFolder } from "../temporaryFolder.ts"
import { type Answer, withAgent } from "./withAgent.ts"

type Send = (path: string, method?: string) => Effect.Effect<Answer>

interface World {
  readonly file: string
  readonly token: string
  /** Sends a request with this token. */
  readonly as: (token: string) => Send
}

/** An agent with a token of this role. */
const withToken = <A, E>(role: Role, run: (world: World) => Effect.Effect<A, E>, lines?: Array<string>) =>
  Effect.gen(function* () {
    const file = `${yield* temporaryFolder}/tokens`
    const token = newToken()
    yield* Effect.promise(() => writeFile(file, `# made for a test\n\n${tokenLine(token, { name: role, role })}\n`))
    return yield* withAgent(
      (send) => {
        const as =
          (token: string) =>
          (path: string, method = "GET") =>
            send(path, { method, headers: { authorization: `Bearer ${token}` } })
        return run({ file, token, as })
      },
      { api: { ops: "127.0.0.1:0", tokens_file: file } },
      true,
      lines
    )
  }).pipe(Effect.scoped)

/** Asks until the status is this; the test's own timeout ends it otherwise. */
const until = (status: number, ask: Effect.Effect<Answer>) =>
  Effect.repeat(ask, { until: (answer) => answer.status === status, schedule: Schedule.spaced("20 millis") })

interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, unknown>>>>
}

describe("a token", () => {
  it.live("of a viewer reads everything and changes nothing, whatever the route", () =>
    withToken("viewer", ({ as, token }) =>
      Effect.gen(function* () {
        const send = as(token)
        const { paths } = (yield* send("/openapi.json")).body as OpenApi
        const changes = Object.entries(paths).flatMap(([path, methods]) =>
          Object.keys(methods)
            .filter((method) => method !== "get")
            .map((method) => [method.toUpperCase(), path.replace(/\{\w+\}/g, "n9")] as const)
        )
        assert.isAbove(changes.length, 8)
        for (const [method, path] of changes) {
          const { body, status } = yield* send(path, method)
          assert.strictEqual(status, 403, `${method} ${path}`)
          assert.deepInclude(body, {
            type: "urn:coterie:mutation-refused",
            detail: "this needs a token with the role operator; your token has the role viewer"
          })
        }
        assert.deepInclude((yield* send("/health/drain")).body, { state: "serving" })
        assert.strictEqual((yield* send("/v1/status")).status, 200)
      })
    )
  )

  it.live("of a probe reads metrics and who leads, no more", () =>
    withToken("probe", ({ as, token }) =>
      Effect.gen(function* () {
        yield* until(200, as(token)("/leader"))
        const statuses = yield* Effect.forEach(["/metrics", "/leader", "/v1/status"], (path) => as(token)(path))
        assert.deepStrictEqual(
          statuses.map(({ status }) => status),
          [200, 200, 403]
        )
      })
    )
  )

  it.live("that nobody has here is refused, and the answer says how to log in", () =>
    withToken("operator", ({ as }) =>
      Effect.map(as(newToken())("/v1/status"), ({ headers, status, type }) =>
        assert.deepStrictEqual(
          [status, type, headers.get("www-authenticate")],
          [401, "application/problem+json", "Bearer"]
        )
      )
    )
  )

  it.live("works from soon after it is in the file until it is not, and a damaged file changes nothing", () => {
    const lines: Array<string> = []
    return withToken(
      "viewer",
      ({ as, file, token }) =>
        Effect.gen(function* () {
          const later = newToken()
          const line = tokenLine(later, { name: "later", role: "viewer" })
          yield* Effect.promise(() => appendFile(file, `${line}\n`))
          yield* until(200, as(later)("/v1/status"))
          yield* Effect.promise(() => writeFile(file, `${line}\n`))
          yield* until(401, as(token)("/v1/status"))
          yield* Effect.promise(() => writeFile(file, "nonsense\n"))
          yield* Effect.repeat(
            Effect.sync(() => lines.some((line) => line.includes("files.unusable"))),
            { until: (isNoticed) => isNoticed, schedule: Schedule.spaced("20 millis") }
          )
          assert.strictEqual((yield* as(later)("/v1/status")).status, 200)
        }),
      lines
    )
  })

  it.live("is in no log, at any level", () => {
    const lines: Array<string> = []
    return withToken(
      "operator",
      ({ as, token }) =>
        Effect.gen(function* () {
          const stranger = newToken()
          yield* as(stranger)("/v1/status")
          yield* as(token)("/v1/status")
          yield* as(token)("/nothing")
          yield* as(token)("/health/drain", "POST")
          return [token, stranger]
        }),
      lines
    ).pipe(
      Effect.map((tokens) => {
        const text = lines.join("\n")
        assert.include(text, "operator@127.0.0.1")
        for (const token of tokens) assert.notInclude(text, token)
      })
    )
  })
})

it.live("/openapi.json declares the bearer scheme and 401 wherever a wrong token is refused", () =>
  withToken("viewer", ({ as, token }) =>
    Effect.gen(function* () {
      const { components, paths } = (yield* as(token)("/openapi.json")).body as OpenApi.OpenAPISpec
      assert.include(components.securitySchemes["bearer"], { type: "http", scheme: "bearer" })
      for (const [path, operations] of Object.entries(paths))
        for (const method of ["get", "post", "delete"] as const) {
          const operation = operations[method]
          if (operation === undefined) continue
          const { status } = yield* as("wrong")(path.replaceAll(/{\w+}/g, "1"), method)
          const declared = [401 in operation.responses, operation.security.some((one) => "bearer" in one)]
          assert.deepStrictEqual(declared, [status === 401, status === 401], `${method} ${path}`)
        }
    })
  )
)
