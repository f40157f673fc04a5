import { spawn } from "node:child_process"
import { randomUUID } from "node:crypto"
import { once } from "node:events"

import { assert, describe, expect, it, onTestFinished } from "vitest"

import { descendantsOf, markVariable, send } from "../../../src/features/lead/descendants.ts"

/**
 * Starts a shell line as the watchdog does, and waits until it has printed the id of a process. Descriptor 3 is for its
 * input.
 */
const start = async (line: string) => {
  const mark = randomUUID()
  const env = { PATH: process.env["PATH"], [markVariable]: mark }
  const child = spawn("sh", ["-c", line], {
    detached: true,
    env,
    stdio: ["ignore", "pipe", "ignore", "pipe"]
  })
  const [, output, , input] = child.stdio
  assert(output && input)
  const exited = once(child, "exit")
  const closed = once(child, "close")
  const pid = Number(await once(output, "data"))
  const descendants = descendantsOf(child.pid, mark)
  onTestFinished(async () => {
    if (output.readable) send(pid, "SIGKILL")
    await descendants.kill()
  })
  return { closed, descendants, exited, goOn: () => input.destroy() }
}

describe.runIf(process.platform === "linux")("a daemon that is just starting", () => {
  /** Its environment is empty until `goOn`, as that of any process is during `exec`. */
  const hiddenDaemon = `setsid -f env -i /bin/sh -c "echo \\$\\$; read line <&3; exec env ${markVariable}=$${markVariable} sleep 60"`

  it("is not taken for gone while its environment cannot be read", async () => {
    const { closed, descendants, exited, goOn } = await start(hiddenDaemon)
    await exited
    expect(descendants.areGone()).toBe(false)
    goOn()
    const killing = setInterval(() => descendants.signal("SIGTERM"), 50)
    await closed.finally(() => clearInterval(killing))
  })

  it("is waited for only briefly if its environment stays empty", async () => {
    const { descendants, exited } = await start(hiddenDaemon)
    await exited
    await expect.poll(descendants.areGone, { timeout: 4000 }).toBe(true)
  })

  it("gets the signal that it has missed", async () => {
    const { closed, descendants, exited } = await start(`trap 'setsid -f sleep 60; exit' TERM; echo $$; read line <&3`)
    descendants.signal("SIGTERM")
    await exited
    await expect.poll(descendants.areGone, { timeout: 4000 }).toBe(true)
    await closed
  })
})
