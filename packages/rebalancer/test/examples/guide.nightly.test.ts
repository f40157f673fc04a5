/** The Express service of docs/developers/shards.md, read from that page and run as the page says. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { freePorts, pollUntil } from "@coterie/tools-engines"
import { expect, it, onTestFinished } from "vitest"

const root = join(import.meta.dirname, "../../../..")
const [, service] = /^```js\n([^]*?)^```/m.exec(readFileSync(join(root, "docs/developers/shards.md"), "utf8"))

const visit = async (port: number, user: string) =>
  (await fetch(`http://127.0.0.1:${port}/rooms/lobby/${user}`, { method: "POST" })).json()

it("the guide's service gives a room one owner, and hands it over when stopped", { timeout: 120_000 }, async () => {
  // Inside the checkout, so that the packages are found by their names.
  mkdirSync(join(root, ".cache"), { recursive: true })
  const cwd = mkdtempSync(join(root, ".cache/guide-"))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const [ops, ...ports] = await freePorts(3)
  writeFileSync(join(cwd, "service.mjs"), service.replace("7480", `${ops}`))

  const start = async (port: number) => {
    const child = spawn(process.execPath, ["--conditions=@coterie/source", "service.mjs"], {
      cwd,
      env: { PORT: `${port}` },
      stdio: ["ignore", "pipe", "inherit"]
    })
    const exited = once(child, "exit")
    const stop = (signal: NodeJS.Signals) => (child.kill(signal), exited)
    onTestFinished(async () => void (await stop("SIGKILL")))
    let output = ""
    child.stdout.on("data", (text) => (output += String(text)))
    await pollUntil(async () => (output.includes("ready on") ? undefined : output), {
      timeoutMillis: 60_000
    })
    return { port, stop }
  }
  const processes = await Promise.all(ports.map(start))

  // The room may still move to the process that started later, which then counts from 1.
  let owner = ""
  await pollUntil(
    async () => {
      const first = await visit(ports[0], "ann")
      const second = await visit(ports[1], "bob")
      owner = second.owner
      return second.hello === "bob" && first.owner === owner && second.visits === first.visits + 1
        ? undefined
        : JSON.stringify([first, second])
    },
    { timeoutMillis: 10_000 }
  )

  const [old, next] = `${ports[0]}` === owner ? processes : processes.toReversed()
  expect(await old.stop("SIGTERM")).toEqual([0, null])
  expect(await visit(next.port, "ann")).toMatchObject({ visits: 1, owner: `${next.port}` })
  expect(await next.stop("SIGINT")).toEqual([0, null])
})
