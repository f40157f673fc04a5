import { readFile } from "node:fs/promises"
import { connect, type Socket } from "node:net"

import { assert, it, onTestFinished } from "@effect/vitest"

import { agentConfig, eventually, freePorts, startAgent } from "./AgentProcess.ts"

/** Connections that are opened at a time, so that the system's queue holds them. */
const batch = 100

/** Opens connections that say nothing, and keeps those that the other side does not close. */
const openIdle = async (port: number, count: number) => {
  const sockets: Array<Socket> = []
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
  })
  for (let opened = 0; opened < count; opened += batch)
    await Promise.all(
      Array.from({ length: batch }, () => {
        const socket = connect(port, "127.0.0.1")
        sockets.push(socket.on("error", () => undefined))
        return new Promise((resolve) => socket.once("connect", resolve).once("close", resolve))
      })
    )
}

const memoryMiB = async (pid: number | undefined) =>
  Number(/VmRSS:\s+(\d+)/.exec(await readFile(`/proc/${pid}/status`, "utf8"))?.[1]) / 1024

it("10,000 idle connections cost an agent little memory, and it answers on both ports soon after", async () => {
  const [peerPort = 0] = await freePorts(1)
  const agent = await startAgent(agentConfig("n1", "", peerPort), { MEASURES_MEMORY: "1" })
  const before = await memoryMiB(agent.child.pid)
  await openIdle(Number(new URL(agent.url).port), 8000)
  await openIdle(peerPort, 2000)
  const statuses = await eventually(
    () =>
      Promise.all([
        agent.status("/health/live"),
        fetch(`http://127.0.0.1:${peerPort}`, { method: "POST" }).then(({ status }) => status)
      ]),
    () => true
  )
  assert.deepStrictEqual(statuses, [200, 400])
  assert.isBelow((await memoryMiB(agent.child.pid)) - before, 64)
})
