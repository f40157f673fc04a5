import { createServer, type RequestListener } from "node:http"
import { connect } from "node:net"

import { assert, describe, it, onTestFinished } from "@effect/vitest"

import { agentConfig, configFile, run, startAgent } from "./AgentProcess.ts"

const listen = async (answer: RequestListener): Promise<number> => {
  const server = createServer(answer)
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  onTestFinished(async () => {
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  })
  const address = server.address()
  return typeof address === "object" && address !== null ? address.port : 0
}

describe("an agent that cannot start", () => {
  it("says which port is in use and which key chooses another: ops", async () => {
    const port = await listen((_, response) => response.end())
    const file = await configFile(agentConfig("n1").replace('ops: "127.0.0.1:0"', `ops: "127.0.0.1:${port}"`))
    const { code, stderr, stdout } = await run(["agent", "-c", file])
    assert.deepStrictEqual([code, stdout], [1, ""])
    assert.include(
      stderr,
      `coterie: api.ops: 127.0.0.1:${port} is in use; stop the process that holds it or choose another port`
    )
  })
  it("says which port is in use and which key chooses another: peer", async () => {
    const port = await listen((_, response) => response.end())
    const { code, stderr } = await run(["agent", "-c", await configFile(agentConfig("n1", "", port))])
    assert.strictEqual(code, 1)
    assert.match(stderr, new RegExp(`coterie: peer.listen: .*${port}.* in use`))
  })
  it("says what is wrong with its configuration, exit code 9", async () => {
    const file = await configFile("cluster: prod\nmembership: { intervall: 1s }\n")
    const { code, stderr } = await run(["agent", "-c", file])
    assert.strictEqual(code, 9)
    assert.strictEqual(stderr, `coterie: ${file}:2:15  membership.intervall: unknown key; did you mean interval?\n`)
  })
  it("says that the file is not there, exit code 9", async () => {
    const { code, stderr } = await run(["agent", "-c", "/nowhere/coterie.yaml"])
    assert.deepStrictEqual(
      [code, stderr],
      [9, "coterie: /nowhere/coterie.yaml: cannot be read: there is no such file\n"]
    )
  })
})

it("a client that sends its request too slowly is cut off", async () => {
  const agent = await startAgent(agentConfig("n1"))
  const { hostname, port } = new URL(agent.url)
  const answer = await new Promise<string>((resolve) => {
    let text = ""
    const socket = connect(Number(port), hostname, () => socket.write("GET /health/live HTTP/1.1\r\nHost: x"))
    socket.on("data", (chunk: Buffer) => (text += chunk.toString()))
    socket.on("close", () => resolve(text))
  })
  assert.match(answer, /^HTTP\/1\.1 408 /)
  assert.strictEqual(await agent.status("/health/live"), 200)
})
