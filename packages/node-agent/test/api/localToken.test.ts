import { readFile, rm, stat, writeFile } from "node:fs/promises"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"

import { pollUntil } from "@coterie/tools-engines"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { FetchHttpClient, HttpBody, HttpClient } from "effect/http"

import { localTokenOf } from "../../src/api/guard/localToken.ts"
import { withLocalToken } from "../../src/cli/client/withLocalToken.ts"
import { newToken, tokenLine } from "../../src/config/files/apiTokens.ts"
import { callProgram } from "../cli/callProgram.ts"
import { temporaryFolder } from "../temporaryFolder.ts"
import { withAgent } from "./withAgent.ts"

const withTokens = (test: (world: { url: string; secretFile: string; lines: Array<string> }) => Promise<void>) =>
  Effect.gen(function* () {
    const stateFolder = yield* temporaryFolder
    const file = join(stateFolder, "tokens")
    const lines: Array<string> = []
    yield* Effect.promise(() => writeFile(file, tokenLine(newToken(), { name: "prometheus", role: "probe" })))
    yield* withAgent(
      (_, url) => Effect.promise(() => test({ url, secretFile: join(stateFolder, "test/n1/local.secret"), lines })),
      { node: { id: "n1", stateFolder }, api: { ops: "127.0.0.1:0", tokens_file: file } },
      true,
      lines
    )
  })

const statusOf = async (url: string, init?: RequestInit) => (await fetch(url, init)).status

describe("on the machine of an agent with tokens", () => {
  it.live("a request without a token gets only the health probes", () =>
    withTokens(async ({ url }) => {
      for (const path of ["live", "startup", "ready"]) assert.strictEqual(await statusOf(`${url}/health/${path}`), 200)
      for (const path of ["/v1/status", "/metrics", "/leader"]) assert.strictEqual(await statusOf(url + path), 401)
      const headers = { "coterie-user": "root", "coterie-local": "?" }
      assert.strictEqual(await statusOf(`${url}/health/drain`, { method: "POST", headers }), 401)
    })
  )

  it.live("a command of the agent's user needs no flag, even after the secret's file was deleted", () =>
    withTokens(async ({ lines, secretFile, url }) => {
      assert.strictEqual((await stat(secretFile)).mode & 0o777, 0o600)
      // A pause needs the agent to have won its election.
      await pollUntil(async () => {
        const { code, err } = await callProgram(`pause --endpoint ${url}`)
        return code === 0 ? undefined : err
      })
      assert.match(lines.join(), /"who":"local token@127\.0\.0\.1 \(claims to be /)
      await rm(secretFile)
      assert.include(await callProgram(`resume --endpoint ${url.replace("127.0.0.1", "localhost")}`), { code: 0 })
      assert.notInclude(lines.join(), await readFile(secretFile, "utf8"))
    })
  )

  it.live("an upload needs no flag either", () =>
    withTokens(async ({ url }) => {
      const sent = Effect.flatMap(HttpClient.HttpClient, withLocalToken).pipe(
        Effect.flatMap((client) =>
          client.post(`${url}/v1/nothing`, { body: HttpBody.stream(Stream.make(new Uint8Array(9))) })
        ),
        Effect.provide([NodeFileSystem.layer, FetchHttpClient.layer])
      )
      assert.strictEqual((await Effect.runPromise(sent)).status, 404)
    })
  )

  it.live("a listener on another port gets no token that the agent accepts", () =>
    withTokens(async ({ secretFile, url }) => {
      const received: Array<string> = []
      let offeredPort = 0
      await using other = createServer(({ headers }, response) => {
        if (headers.authorization !== undefined) received.push(headers.authorization)
        const offer = JSON.stringify({ file: secretFile, address: "127.0.0.1", port: offeredPort })
        response.writeHead(401, { "coterie-local": encodeURIComponent(offer) }).end()
      })
      await new Promise<void>((resolve) => other.listen(0, "127.0.0.1", resolve))
      const { port } = other.address() as AddressInfo
      const agentPort = Number(new URL(url).port)
      for (offeredPort of [agentPort, port]) await callProgram(`status --endpoint 127.0.0.1:${port}`)
      assert.isNotEmpty(received)
      const secret = await readFile(secretFile, "utf8")
      const own = `Bearer ${localTokenOf(secret, { address: "127.0.0.1", port: agentPort })}`
      const statuses = [own, `Bearer ${secret}`, ...new Set(received)].map((authorization) =>
        statusOf(`${url}/v1/status`, { headers: { authorization } })
      )
      assert.deepStrictEqual(await Promise.all(statuses), [200, 401, 401])
    })
  )
})
