/** Real processes on one machine that die, or only seem to. */
import { fork } from "node:child_process"
import { once } from "node:events"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { assert, it, onTestFinished } from "vitest"

import { hostsHere, until } from "../../support/hostsHere.ts"

const program = join(process.env["COTERIE_PROGRAMS"] ?? "", "deadlyKey.js")

const kill = (child) => (child.kill("SIGKILL"), once(child, "exit"))

const machine = () => {
  const { folder } = hostsHere()
  const up = new Set()
  const lines = []
  const start = (options = {}) => {
    const child = Object.assign(fork(program, [JSON.stringify({ folder, ...options })], { execArgv: [] }), {
      shards: new Set()
    })
    up.add(child)
    child.on("exit", () => up.delete(child))
    child.on("message", ({ log, runs, shard }) =>
      log === undefined ? child.shards[runs ? "add" : "delete"](shard) : lines.push(log)
    )
    return child
  }
  onTestFinished(() => Promise.all([...up].map((child) => kill(child.removeAllListeners("close")))))
  const running = () => [...up].reduce((sum, { shards }) => sum + shards.size, 0)
  return { folder, lines, running, start, up }
}

it("a lone process waits for nothing at its first start, after a stop and after kill -9", async () => {
  const { running, start } = machine()
  for (const signal of ["SIGTERM", "SIGKILL", "SIGKILL", "SIGTERM"]) {
    // `until` gives up long before a quarter of this lease has passed.
    const child = start({ lease: "10 minutes" })
    await until(() => running() === 6)
    assert.lengthOf(child.shards, 6)
    child.kill(signal)
    await once(child, "exit")
  }
})

it("a process that is stopped with SIGSTOP keeps its shards until it is killed", async () => {
  const { running, start } = machine()
  const options = { lease: "10 minutes" }
  const owner = start(options)
  await until(() => running() === 6)
  owner.kill("SIGSTOP")
  const next = start(options)
  await sleep(5000)
  assert.isEmpty(next.shards)
  await kill(owner)
  start(options)
  await until(() => running() === 6)
})

it("with a key that kills its owners, one of three processes is always up", async () => {
  const { folder, lines, running, start, up } = machine()
  let fewest = 3
  let deaths = 0
  let isOver = false
  onTestFinished(() => void (isOver = true))
  const supervise = () =>
    start().on("close", () => {
      deaths++
      fewest = Math.min(fewest, up.size)
      setTimeout(() => isOver || supervise(), 2000)
    })
  for (let count = 0; count < 3; count++) supervise()
  await until(() => running() === 6 && [...up].every(({ shards }) => shards.size === 2))
  // From then on, the first death frees its shards at once.
  await sleep(11_000)
  writeFileSync(join(folder, "poison"), "")
  await until(() => deaths >= 3)
  await until(() => lines.some((line) => /losing their owners|owners of a shard die/.test(line)))
  assert.isAbove(fewest, 0)
}, 180_000)
