import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { freePorts, pollUntil } from "@coterie/tools-engines"
import { assert, describe, it, onTestFinished } from "vitest"

import { ChatGuest } from "./ChatGuest.ts"
import { ExampleProcesses } from "./ExampleProcesses.ts"

const rooms = Array.from({ length: 12 }, (_, index) => `room-${index}`)

describe("examples/chat.ts", () => {
  it("loses and doubles no message while processes start, stop and die", async () => {
    const processes = await ExampleProcesses.prepare("chat")
    const ports = (await freePorts(3)).map(String)
    const addresses = ports.map((port) => `ws://127.0.0.1:${port}`)
    for (const id of ports) processes.start(id)
    const guests = rooms.flatMap((room) => [new ChatGuest(room, addresses), new ChatGuest(room, addresses)])
    const said = new Map(rooms.map((room) => [room, 0]))
    const speak = () => {
      for (const [index, guest] of guests.entries()) {
        // Each message is a synchronous write. Without a limit, the backlog on a busy machine blocks the processes until their leases expire.
        if (guest.unheard.length >= 3) continue
        const room = rooms[Math.floor(index / 2)] ?? ""
        const count = (said.get(room) ?? 0) + 1
        said.set(room, count)
        guest.say(`${room} ${count}`, `message ${count}`)
      }
    }
    /** Says something in every room, and waits until that and all before is heard; more is said meanwhile. */
    const allHeard = (what: string) => {
      speak()
      const due = guests.map(({ unheard }) => unheard)
      return pollUntil(
        async () =>
          guests.every((guest, index) => guest.hasHeard(due[index] ?? [])) ? undefined : `${what}\n${processes.output}`,
        {
          timeoutMillis: 60_000,
          intervalMillis: 20
        }
      )
    }
    const talking = setInterval(speak, 100)
    try {
      await allHeard("start")
      for (const id of ports) {
        await processes.stop(id, "SIGTERM")
        processes.start(id)
        await allHeard(`restart of ${id}`)
      }
      await processes.stop(ports[1] ?? "", "SIGKILL")
      await allHeard("death of a process")
    } finally {
      clearInterval(talking)
    }
    await allHeard("end")
    for (const [index, guest] of guests.entries()) {
      const room = rooms[Math.floor(index / 2)] ?? ""
      const numbers = Array.from({ length: said.get(room) ?? 0 }, (_, number) => number + 1)
      await pollUntil(
        async () => (guest.heard.length >= numbers.length ? undefined : `${room}: ${guest.heard.length}`),
        {
          timeoutMillis: 10_000,
          intervalMillis: 20
        }
      )
      assert.deepStrictEqual(
        guest.heard.map(({ number }) => number),
        numbers
      )
      assert.strictEqual(new Set(guest.heard.map(({ id }) => id)).size, numbers.length)
      guest.leave()
    }
  })

  it("fences off a shard's former owner before its first message", async () => {
    const processes = await ExampleProcesses.prepare("chat")
    const [port] = await freePorts(1)
    const database = new DatabaseSync(join(processes.folder, "chat.db"), { timeout: 5000 })
    onTestFinished(() => database.close())
    database.exec(`
      PRAGMA journal_mode = WAL;
      CREATE TABLE owners(shard INTEGER PRIMARY KEY, token INTEGER NOT NULL)`)
    processes.start(`${port}`)
    const fenced = database.prepare("SELECT shard FROM owners")
    await pollUntil(async () => (fenced.all().length === 64 ? undefined : `unfenced\n${processes.output}`), {
      timeoutMillis: 30_000
    })
    assert.isEmpty(database.prepare("SELECT id FROM messages").all())
  })
})
