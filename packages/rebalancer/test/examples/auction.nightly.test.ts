/** The auction house in real processes, on a real PostgreSQL. */
// @effect-diagnostics effectFnImplicitAny:off
import { freePorts, requireEngine } from "@coterie/tools-engines"
import { PgClient } from "@effect/sql-pg"
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"
import { SqlClient } from "effect/sql"

import { argsOf, ask, isReady, start, startDatabase } from "../support/exampleProcesses.ts"

const { available } = requireEngine("postgres", "the auction house")
const patiently = { timeout: 90_000 }

const clientOf = (url: string) => PgClient.layer({ url: Redacted.make(url) })

describe.skipIf(!available)("the auction house", () => {
  it("closes and invoices every auction through a rolling deploy and kill -9", { timeout: 300_000 }, async () => {
    const { url } = await startDatabase()
    const query = (text) =>
      Effect.runPromise(
        Effect.provide(
          SqlClient.SqlClient.use((sql) => sql.unsafe(text)),
          clientOf(url)
        )
      )
    const [port, ...probes] = await freePorts(4)
    const startAt = (index: number) =>
      start(argsOf("auction/main.ts"), { DATABASE_URL: url, PROBES: probes[index], ...(index === 0 && { PORT: port }) })
    const untilReady = (index: number) => expect.poll(() => isReady(probes[index]), patiently).toBe(true)
    // The web process starts alone, so it leads at first.
    const nodes = [startAt(0)]
    await expect
      .poll(() => query("SELECT 1 FROM coterie_lease WHERE name = 'auction' AND holder IS NOT NULL"), patiently)
      .toHaveLength(1)
    nodes.push(startAt(1), startAt(2))
    await Promise.all([0, 1, 2].map(untilReady))

    const expected = []
    const watched = []
    /** Opens auctions that end during the change and after it, and returns once each has a bid and a watcher. */
    const open = (round: string, fromMillis: number) =>
      Promise.all(
        Array.from({ length: 10 }, async (_, index) => {
          const path = `auctions/${round}-${index}`
          expect(await ask(port, path, { endsAt: Date.now() + fromMillis + 500 * index })).toBe("done")
          const response = await fetch(`http://127.0.0.1:${port}/${path}`)
          watched.push(response.text().then((text) => JSON.parse(text.trim().split("\n").at(-1))))
          expect(await ask(port, `${path}/bid`, { bidder: "ann", price: 5 + index })).toBe("done")
          expect(await ask(port, `${path}/bid`, { bidder: "bob", price: 4 })).toBe("Refused")
          expected.push({ lot: `${round}-${index}`, buyer: "ann", price: 5 + index, sent: true })
        })
      )
    for (const index of [1, 2]) {
      await open(`deploy${index}`, 5000)
      await nodes[index].end("SIGTERM")
      nodes[index] = startAt(index)
      await untilReady(index)
    }
    await open("kill", 5000)
    await nodes[1].end("SIGKILL")

    const invoices = () => query("SELECT * FROM invoices WHERE sent")
    await expect.poll(invoices, patiently).toHaveLength(30)
    assert.sameDeepMembers(await invoices(), expected)
    for (const lot of await Promise.all(watched)) assert.nestedInclude(lot, { stage: "closed", "best.bidder": "ann" })

    const total = expected.reduce((sum, { price }) => sum + price, 0)
    await expect.poll(() => query(`SELECT 1 FROM reports WHERE sales = ${total} LIMIT 1`), patiently).toHaveLength(1)
    const twice = "SELECT 1 FROM reports GROUP BY floor(extract(epoch FROM at) / 10) HAVING count(*) > 1"
    expect(await query(twice)).toEqual([])
  })
})
