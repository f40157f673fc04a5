import { Unauthorized } from "@coterie/election"
import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { askEvidence } from "../../../../../src/engines/nats/driver/members/askEvidence.ts"
import type { Link } from "../../../../../src/engines/nats/driver/members/surveyServers.ts"

const server = { name: "n1" }
const holding = (...names: Array<string>) => ({
  server,
  data: {
    account_details: [
      {
        id: "APP",
        stream_detail: names.map((name) => ({ config: { name, num_replicas: 1 }, state: { last_seq: 0 } }))
      }
    ]
  }
})

/** The evidence of a server that served nothing a moment ago, and gives these answers. It denies all other requests. */
const evidenceOf = (changed: Record<string, object | undefined>) => {
  const answers = {
    HEALTHZ: { server, data: {} },
    INFO: { data: { account: "APP" } },
    JSZ: holding(),
    NAMES: { total: 0 },
    ...changed
  }
  const request = async (subject: string) => {
    const answer = answers[subject.split(".").at(-1) ?? ""]
    if (answer === undefined) throw new Error(`Permissions Violation for Publish to "${subject}"`)
    return { string: () => JSON.stringify(answer) }
  }
  const connection = { request, requestMany: async (subject) => [await request(subject)] }
  const link = {
    options: { probeTimeout: Duration.seconds(1), statusTimeout: Duration.seconds(1) },
    connections: {
      use: (_key, _timeout, call) =>
        Effect.tryPromise({
          try: () => call(connection as never, undefined),
          catch: (cause) => new Unauthorized({ detail: String(cause) })
        })
    }
  } as Link
  return askEvidence(link, [holding()], [])
}

it.effect("a listed stream is unserved, unless it was created since the servers reported", () =>
  Effect.gen(function* () {
    const { unserved } = yield* evidenceOf({
      NAMES: { total: 2, streams: ["LOST", "NEW"] },
      JSZ: holding("NEW")
    })
    assert.deepStrictEqual(unserved, [{ name: "APP/LOST", health: [{ server, data: {} }] }])
  })
)

it.effect("a denial or an error is no empty list, but an account without JetStream is", () =>
  Effect.gen(function* () {
    const denied = yield* evidenceOf({ HEALTHZ: undefined, NAMES: undefined })
    assert.match(JSON.stringify(denied), /permission for .*HEALTHZ.*permission for .*STREAM.NAMES/)
    const failing = (code: number) =>
      evidenceOf({ NAMES: { total: 0, error: { code: 503, err_code: code, description: "why" } } })
    assert.match(JSON.stringify((yield* failing(10_008)).unserved), /needs.*a response.*why/)
    assert.deepStrictEqual((yield* failing(10_039)).unserved, [])
  })
)
