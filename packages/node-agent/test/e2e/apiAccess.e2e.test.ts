import { generateKeyPairSync } from "node:crypto"
import { copyFile, writeFile } from "node:fs/promises"
import { dirname, join } from "node:path"
import { connect } from "node:tls"

import { selfSigned } from "@coterie/tools-engines"
import { assert, describe, it, onTestFinished } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"

import { agentConfig, configFile, eventually, run, startAgent } from "./AgentProcess.ts"

/** A key and a certificate for 127.0.0.1, until the test ends. */
const certificate = async () => {
  const scope = Scope.makeUnsafe()
  onTestFinished(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  return (await Effect.runPromise(Scope.provide(selfSigned, scope))).files
}

/** The fingerprint of the certificate that is served at the URL. */
const served = (url: string) =>
  new Promise<string>((resolve, reject) => {
    const socket = connect({ host: "127.0.0.1", port: Number(new URL(url).port), rejectUnauthorized: false }, () => {
      resolve(socket.getPeerCertificate().fingerprint256)
      socket.destroy()
    })
    socket.on("error", reject)
  })

/** The exit code of a command and what it said besides its data. */
const asked = async (environment: Readonly<Record<string, string>>, ...args: ReadonlyArray<string>) => {
  const { code, stderr } = await run(args, environment)
  return `${code} ${stderr}`
}

describe("an API with TLS and tokens", () => {
  it("is used with a token and its authority, and says what is missing", async () => {
    const files = await certificate()
    const tokens = join(dirname(files.key), "tokens")
    const create = (name: string, role: string) => run(["token", "create", name, "--role", role, "--file", tokens])
    const viewer = (await create("eve", "viewer")).stdout.trim()
    const again = await create("eve", "operator")
    assert.deepStrictEqual([again.code, /already has a token for eve/.test(again.stderr)], [2, true])
    const agent = await startAgent(
      agentConfig("n1").replace(
        'ops: "127.0.0.1:0"',
        `ops: "127.0.0.1:0", tokens_file: ${tokens}, tls: { cert: ${files.certificate}, key: ${files.key} }`
      )
    )
    assert.match(agent.url, /^https:/)

    const withCa = { COTERIE_ENDPOINT: agent.url, COTERIE_CA_FILE: files.certificate }
    assert.strictEqual(await asked({ ...withCa, COTERIE_TOKEN: viewer }, "status"), "0 ")
    assert.match(await asked({ COTERIE_ENDPOINT: agent.url }, "status"), /^3 .*certificate .* --ca-file/)
    assert.match(
      await asked({ COTERIE_ENDPOINT: agent.url.replace("https", "http") }, "status"),
      /^3 .*begins with https:/
    )
    assert.match(
      await asked({ ...withCa, COTERIE_TOKEN: viewer }, "leader", "--transfer", "n1"),
      /^5 .*needs a token with the role operator/
    )
    const operator = (await create("olga", "operator")).stdout
    const tokenFile = join(dirname(files.key), "olga.token")
    await writeFile(tokenFile, operator)
    const transfer = ["leader", "--transfer", "n9", "--reason", "a test", "--token-file", tokenFile]
    await eventually(
      () => asked(withCa, ...transfer),
      (answer) => /^5 .*n9/.test(answer)
    )
    assert.match(agent.stderr(), /"event":"audit","who":"olga@127\.0\.0\.1","reason":"a test"/)
    for (const token of [viewer, operator.trim()]) assert.notInclude(agent.stderr(), token)
  })

  it("serves a new certificate without a restart", async () => {
    const first = await certificate()
    const second = await certificate()
    const agent = await startAgent(
      agentConfig("n1").replace(
        'ops: "127.0.0.1:0"',
        `ops: "127.0.0.1:0", tls: { cert: ${first.certificate}, key: ${first.key} }`
      )
    )
    const before = await served(agent.url)
    await copyFile(second.certificate, first.certificate)
    await copyFile(second.key, first.key)
    const after = await eventually(
      () => served(agent.url),
      (fingerprint) => fingerprint !== before
    )
    assert.notStrictEqual(after, before)
  })

  it("keeps its certificate when the new files cannot be used", async () => {
    const files = await certificate()
    const agent = await startAgent(
      agentConfig("n1").replace(
        'ops: "127.0.0.1:0"',
        `ops: "127.0.0.1:0", tls: { cert: ${files.certificate}, key: ${files.key} }`
      )
    )
    const before = await served(agent.url)
    const otherKind = generateKeyPairSync("ed25519").privateKey.export({ type: "pkcs8", format: "pem" })
    for (const [file, text, problem] of [
      [files.key, otherKind, "the key does not match the certificate"],
      [files.key, "", "holds no unencrypted private key"],
      [files.certificate, "", "holds no certificate"]
    ] as const) {
      await writeFile(file, text)
      await eventually(
        async () => agent.stderr(),
        (log) => log.includes(problem)
      )
      assert.strictEqual(await served(agent.url), before, problem)
    }
  })
})

it("a certificate without its key is refused before the agent starts", async () => {
  const first = await certificate()
  const second = await certificate()
  const file = await configFile(
    agentConfig("n1").replace(
      'ops: "127.0.0.1:0"',
      `ops: "127.0.0.1:0", tls: { cert: ${first.certificate}, key: ${second.key} }`
    )
  )
  const { code, stderr } = await run(["agent", "-c", file])
  assert.strictEqual(code, 1)
  assert.match(stderr, /api\.tls.*cannot be used together/)
})
