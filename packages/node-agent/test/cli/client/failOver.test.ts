import { once } from "node:events"
import { createServer } from "node:http"

import { assert, it, onTestFinished } from "@effect/vitest"

import { callProgram } from "../callProgram.ts"

/** An agent that refuses each command in the same words, unless it has a fault. */
const agent = async (fault?: "closed" | "frozen" | "starting" | "dying") => {
  const received = []
  const server = createServer(({ method, socket, url }, response) => {
    const isProbe = url === "/health/live"
    if (!isProbe) received.push(method)
    if (fault === "frozen") return
    if (fault === "dying" && !isProbe) return void socket.destroy()
    response.writeHead(fault === "starting" ? 503 : isProbe ? 200 : 418).end('{"detail":"it has arrived"}')
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  const address = `127.0.0.1:${server.address().port}`
  const close = () => server.close().closeAllConnections()
  if (fault === "closed") close()
  else onTestFinished(close)
  return { address, received }
}

const run = (line, ...agents) => callProgram(`${line} --endpoint "${agents.map(({ address }) => address).join(", ")},"`)

it.each(["closed", "frozen", "starting"] as const)("a change skips an agent that is %s", async (fault) => {
  const first = await agent(fault)
  const second = await agent()
  assert.include((await run("pause", first, second)).err, "it has arrived")
  assert.deepStrictEqual([first.received, second.received], [[], ["POST"]])
})

it("repeats a read whose connection breaks, but not a change", async () => {
  const agents = [await agent("dying"), await agent("dying")]
  const received = () => agents.flatMap((one) => one.received.splice(0))
  assert.include((await run("pause", ...agents)).err, "the change may have been made")
  assert.deepStrictEqual(received(), ["POST"])
  await run("members", ...agents)
  assert.deepStrictEqual(received(), ["GET", "GET"])
})

it.each(["reload", "recover-quorum --yes"])("%s never goes to another agent", async (line) => {
  const first = await agent("closed")
  const second = await agent()
  assert.include((await run(line, first, second)).err, `no agent answers at http://${first.address};`)
  assert.isEmpty(second.received)
})

it("names all agents if none responds, and refuses a wrong entry", async () => {
  const first = await agent("closed")
  const second = await agent("closed")
  assert.include((await run("status", first, second)).err, `${first.address} or http://${second.address}`)
  assert.strictEqual((await run("status", first, { address: "no port" })).code, 2)
})
