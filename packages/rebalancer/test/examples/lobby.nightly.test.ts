import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { setInterval } from "node:timers/promises"
import { fileURLToPath } from "node:url"

import { freePorts } from "@coterie/tools-engines"
import { expect, it, onTestFinished } from "vitest"

const program = fileURLToPath(new URL("../../../../examples/lobby/main.ts", import.meta.url))

const start = (cwd: string, ports: ReadonlyArray<number>) => {
  const args = ["--conditions=@coterie/source", program, ...ports.map(String)]
  const child = spawn(process.execPath, args, { cwd, stdio: ["pipe", "pipe", "inherit"] })
  const exited = once(child, "exit")
  const kill = () => (child.kill("SIGKILL"), exited)
  onTestFinished(async () => void (await kill()))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const read = async (): Promise<string> => {
    const { done, value } = await lines.next()
    if (done === true) throw new Error("the process has ended")
    return /^(ready|inbox|failed)/.test(value) ? value : read()
  }
  return {
    kill,
    stop: () => (child.kill("SIGTERM"), exited),
    read,
    ask: (line: string) => (child.stdin.write(`${line}\n`), read())
  }
}

it(
  "two kinds of shards call each other in three processes, and in two after kill -9",
  { timeout: 120_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "coterie-lobby-"))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const ports = await freePorts(3)
    const nodes = ports.map((port) => start(folder, [port, ...ports.filter((other) => other !== port)]))
    expect(await Promise.all(nodes.map(({ read }) => read()))).toEqual(["ready", "ready", "ready"])
    // Enough keys to reach shards of both kinds in every process.
    const keys = Array.from({ length: 40 }, (_, index) => index)
    for (const key of keys) expect(await nodes[key % 3].ask(`u${key} r${key}`)).toBe(`inbox: u${key} is in r${key}`)

    await nodes[0].kill()
    for (const key of keys) {
      // A handler's own call gives up after 5 s, which is less than a failover takes.
      await expect
        .poll(() => nodes[1 + (key % 2)].ask(`v${key} s${key}`), { timeout: 60_000 })
        .toContain(`v${key} is in s${key}`)
    }
  }
)

it("no join fails in ten orderly restarts at 40 joins a second", { timeout: 600_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "coterie-lobby-"))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const ports = await freePorts(3)
  const startAt = (port: number) => start(folder, [port, ...ports.filter((other) => other !== port)])
  const nodes = ports.map(startAt)
  await Promise.all(nodes.map(({ read }) => read()))
  let joins = 0
  for (let round = 0; round < 10; round++) {
    const restarted = round % 3
    const others = nodes.filter((_, index) => index !== restarted)
    const restart = { isOver: false }
    const ready = nodes[restarted]
      .stop()
      .then(() => (nodes[restarted] = startAt(ports[restarted])).read())
      .finally(() => (restart.isOver = true))
    const inboxes = []
    for await (const _ of setInterval(25)) {
      inboxes.push(others[joins % 2].ask(`u${joins} r${joins++}`))
      if (restart.isOver) break
    }
    expect(await ready).toBe("ready")
    expect((await Promise.all(inboxes)).filter((line) => !line.startsWith("inbox"))).toEqual([])
  }
})
