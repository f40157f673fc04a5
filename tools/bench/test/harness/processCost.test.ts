import { type ChildProcess, spawn } from "node:child_process"
import { once } from "node:events"

import { locateCommand } from "@coterie/tools-engines"
import { afterAll, assert, describe, it } from "vitest"

import { processCost, processTree } from "../../src/harness/processCost.ts"

const children: Array<ChildProcess> = []

/**
 * Resolves when Node has started: on a busy machine, a start costs as much processor time as a busy process gets in a
 * second.
 */
const run = async (script: string): Promise<number> => {
  const started = 'require("node:fs").writeSync(1, "started");'
  const child = spawn(process.execPath, ["-e", started + script], { stdio: ["ignore", "pipe", "ignore"] })
  children.push(child)
  await once(child.stdout, "data")
  return child.pid ?? 0
}

afterAll(() => {
  for (const child of children) child.kill("SIGKILL")
})

/** Ten messages a second of a hundred bytes to a server in the same process, each answered with one. */
const chatter = `
const net = require("node:net")
const server = net.createServer((socket) => socket.on("data", (data) => socket.write(data)))
server.listen(0, "127.0.0.1", () => {
  const socket = net.connect(server.address().port, "127.0.0.1")
  socket.resume()
  setInterval(() => socket.write(Buffer.alloc(100)), 100)
})`

describe.skipIf(process.platform !== "linux" || locateCommand("ss") === undefined)("processCost", () => {
  it("tells who works from who rests, and counts messages and bytes of connections", async () => {
    const [works, waits] = await Promise.all([run("for (;;) {}"), run("setInterval(() => {}, 1000)")])
    const [busy, rests] = await Promise.all([processCost([works], 1), processCost([waits], 1)])
    process.kill(works, "SIGKILL")
    assert.isAbove(busy.cpuMillis, 2 * rests.cpuMillis)
    assert.strictEqual(rests.messages, 0)
    const { bytes, messages } = await processCost([await run(chatter)], 3)
    assert.isAtLeast(messages, 10)
    // On a busy machine two of them may share a segment.
    assert.strictEqual(bytes % 100, 0)
    assert.isAtLeast(bytes, 100 * messages)
  })

  it("a process that has ended costs nothing more", async () => {
    const gone = spawn(process.execPath, ["-e", ""], { stdio: "ignore" })
    await new Promise((resolve) => gone.once("exit", resolve))
    const { bytes, cpuMillis } = await processCost([gone.pid ?? 0], 0.1)
    assert.deepStrictEqual([bytes, cpuMillis], [0, 0])
  })

  it("a tree is a process and its children", async () => {
    const child = await run("setInterval(() => {}, 1000)")
    assert.includeMembers([...processTree(process.pid)], [process.pid, child])
  })
})
