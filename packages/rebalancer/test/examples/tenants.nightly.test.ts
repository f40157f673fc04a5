import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { setTimeout as sleep } from "node:timers/promises"

import { freePorts, pollUntil } from "@coterie/tools-engines"
import { assert, describe, it } from "vitest"

import { ExampleProcesses } from "./ExampleProcesses.ts"

/** Status 0 stands for a connection that was refused or broke. */
const ask = async (port: number, path: string, body?: unknown) => {
  try {
    const init = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) }
    const response = await fetch(`http://127.0.0.1:${port}${path}`, init)
    return { status: response.status, text: await response.text() }
  } catch (error) {
    return { status: 0, text: String(error) }
  }
}

const balanceAt = async (port: number, tenant: string) =>
  (JSON.parse((await ask(port, `/tenants/${tenant}`)).text) as { balance: number }).balance

const until = (processes: ExampleProcesses, what: string, isTrue: () => Promise<boolean> | boolean) =>
  pollUntil(async () => ((await isTrue()) ? undefined : `${what}\n${processes.output}`), {
    timeoutMillis: 60_000
  })

const start = async (processes: ExampleProcesses, port: number) => {
  processes.start(`${port}`)
  await until(processes, `an answer at ${port}`, async () => (await ask(port, "/tenants/any")).status === 200)
}

const startService = async (count: number) => {
  const processes = await ExampleProcesses.prepare("tenants")
  const ports = await freePorts(count)
  await Promise.all(ports.map((port) => start(processes, port)))
  return { processes, ports }
}

describe("examples/tenants.ts", () => {
  it("answers at any process, with the owner's errors, and fences a late writer", async () => {
    const { ports, processes } = await startService(2)
    const [first = 0, second = 0] = ports
    assert.strictEqual((await ask(first, "/tenants/acme", { id: "in", amount: 100 })).status, 200)
    for (const port of ports) {
      assert.strictEqual((await ask(port, "/tenants/acme", { id: "in", amount: 100 })).status, 200)
      const overdrawn = await ask(port, "/tenants/acme", { id: "out", amount: -101 })
      assert.strictEqual(overdrawn.status, 409)
      assert.include(JSON.parse(overdrawn.text), { error: "the balance is only 100", balance: 100 })
      assert.strictEqual(await balanceAt(port, "acme"), 100)
    }
    assert.strictEqual((await ask(first, "/tenants/acme", { id: "x", amount: "ten" })).status, 400)
    assert.strictEqual((await ask(first, "/tenants/acme", { id: "x".repeat(5000), amount: 1 })).status, 400)
    assert.strictEqual((await ask(first, "/tenants/a/b")).status, 404)
    assert.include((await ask(second, "/metrics")).text, "shards_calls_total")

    // What a newer owner leaves in the database.
    using database = new DatabaseSync(join(processes.folder, "tenants.db"), { timeout: 5000 })
    database.exec("UPDATE owners SET token = token * 1000")
    assert.notStrictEqual((await ask(second, "/tenants/acme", { id: "late", amount: 1 })).status, 200)
    assert.isUndefined(database.prepare("SELECT 1 FROM bookings WHERE id = 'late'").get())
    await until(processes, "the refusal in the log", () => processes.output.includes("has a newer owner"))
  })

  it("books everything once while processes stop and die, and fails no request for a clean stop", async () => {
    const { ports, processes } = await startService(3)
    const booked = new Map(Array.from({ length: 12 }, (_, index) => [`tenant-${index}`, 0]))
    const statuses = new Set<number>()
    const finished = new AbortController()
    let turn = 0
    const keepBooking = async (tenant: string) => {
      for (let count = 1; !finished.signal.aborted; count++) {
        for (let status = 0; status !== 200; await sleep(40)) {
          const booking = { id: `order-${count}`, amount: 1 }
          status = (await ask(ports[turn++ % ports.length] ?? 0, `/tenants/${tenant}`, booking)).status
          statuses.add(status)
          if (status !== 200 && finished.signal.reason === "failed") return
        }
        booked.set(tenant, count)
      }
    }
    const allBook = (what: string) => {
      const before = new Map(booked)
      return until(processes, what, () => [...booked].every(([tenant, count]) => count > (before.get(tenant) ?? 0) + 1))
    }
    const clients = [...booked.keys()].map(keepBooking)
    const [dying = 0, ...survivors] = ports
    try {
      await allBook("start")
      for (const port of ports) {
        await processes.stop(`${port}`, "SIGTERM")
        await until(processes, `a clean stop at ${port}`, () =>
          processes.output.includes(`"port":${port},"msg":"stopped"`)
        )
        await start(processes, port)
        await allBook(`restart at ${port}`)
      }
      assert.includeMembers([0, 200], [...statuses], processes.output)
      await processes.stop(`${dying}`, "SIGKILL")
      await allBook("death of a process")
      finished.abort()
    } finally {
      finished.abort("failed")
      await Promise.all(clients)
    }
    for (const port of survivors)
      for (const [tenant, count] of booked) assert.strictEqual(await balanceAt(port, tenant), count, tenant)
    // Coterie's own lines go through the program's logger too.
    for (const line of processes.output.split("\n").filter((text) => /^[^(]/.test(text)))
      assert.containsAllKeys(JSON.parse(line), ["level", "port", "msg"])
  })
})
