import { once } from "node:events"
import { createServer, type RequestListener } from "node:http"
import type { AddressInfo } from "node:net"

import { freePorts, withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Layer, Logger } from "effect"

import { ApiServer } from "../../../src/api/ApiServer.ts"
import { configFrom } from "../../AgentConfig.ts"
import { builtInAgent } from "../../builtInAgent.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const engines: Readonly<Record<string, readonly [RequestListener | undefined, RegExp]>> = {
  "is down": [undefined, /unavailable|refused/i],
  "answers garbage": [(_, response) => response.end("<html>hello</html>"), /unexpected response/],
  "answers something endless": [
    (_, response) => {
      const pour = () => void (response.write("x".repeat(65_536)) ? setImmediate(pour) : response.once("drain", pour))
      response.on("error", () => undefined)
      pour()
    },
    /unexpected response|larger|unavailable/i
  ],
  "never answers": [() => undefined, /did not report its state within/],
  "rejects the credentials": [(_, response) => response.writeHead(401).end(), /credentials/]
}

const portOf = Effect.fnUntraced(function* (answer: RequestListener | undefined) {
  if (answer === undefined) return (yield* Effect.promise(() => freePorts(1)))[0]
  const server = createServer(answer).listen(0, "127.0.0.1")
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  yield* Effect.promise(() => once(server, "listening"))
  return (server.address() as AddressInfo).port
})

const startBeside = Effect.fnUntraced(function* (port: number) {
  const config = yield* configFrom({
    cluster: "test",
    node: { id: "n1", stateFolder: yield* temporaryFolder },
    api: { ops: "127.0.0.1:0" },
    peer: { listen: "127.0.0.1:0" },
    membership: { interval: "100ms" },
    locality: { interval: "200ms" },
    drain: { readinessDelay: "0s" },
    backend: { kind: "rqlite", url: `http://127.0.0.1:${port}` }
  })
  const lines: Array<string> = []
  const logger = Logger.layer([Logger.map(Logger.formatJson, (line) => void lines.push(line))])
  const { url } = Context.get(yield* Layer.build(Layer.provide(builtInAgent({ config }), logger)), ApiServer)
  const get = (path: string) =>
    Effect.promise(async () => {
      const response = await fetch(url + path)
      return { code: response.status, ...(await response.json()) }
    })
  return { get, lines }
})

describe("an agent beside an engine that", () => {
  for (const [name, [answer, expected]] of Object.entries(engines))
    it.effect(`${name} runs, is ready, and says so`, () =>
      Effect.gen(function* () {
        const startedAt = yield* Clock.currentTimeMillis
        const { get, lines } = yield* startBeside(yield* portOf(answer))
        yield* eventually(get("/health/ready"), ({ code }) => code === 200)
        const warning = yield* eventually(
          Effect.sync(() => lines.find((line) => line.includes('"trouble.began"'))),
          Boolean
        )
        assert.strictEqual(JSON.parse(warning).level, "WARN")
        assert.isBelow((yield* Clock.currentTimeMillis) - startedAt, 15_000, "told at the start")
        assert.match((yield* get("/v1/groups")).groups[0].error, expected)
        const { problems, status } = yield* get("/v1/status")
        assert.strictEqual(status, "degraded")
        assert.match(
          problems[0],
          name === "rejects the credentials"
            ? /^the engine rejects the credentials of agent n1; correct backend.username/
            : answer === undefined
              ? /^agent n1 cannot read its engine \(.+\); start it, or correct backend.url there$/
              : /^agent n1 cannot read its engine \(.+\); read the log of that engine node, and check backend.url there$/
        )
        yield* eventually(
          get("/v1/decisions"),
          ({ decisions: [first] }) => first?.action._tag === "Stay" && first.action.reason._tag === "engineError"
        )
        assert.strictEqual((yield* get("/health/live")).code, 200)
      }).pipe(withVirtualTime)
    )
})
