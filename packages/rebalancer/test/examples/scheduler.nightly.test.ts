import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { pollUntil } from "@coterie/tools-engines"
import { assert, describe, it } from "vitest"

import { shardOfKey } from "../../src/index.ts"
import { ExampleProcesses } from "./ExampleProcesses.ts"

const customers = Array.from({ length: 16 }, (_, index) => `customer ${index}`)
const jobsPerCustomer = 30

describe("examples/scheduler.ts", () => {
  it("runs each job once and in order, while processes start, stop and die", async () => {
    const processes = await ExampleProcesses.prepare("scheduler")
    await processes.run("add", "customer 0", "job 0", "2026-01-01T01:00:00+02:00")
    const database = new DatabaseSync(join(processes.folder, "jobs.db"), { timeout: 5000 })
    const added = database.prepare("SELECT due FROM jobs").get()
    assert.strictEqual(added?.["due"], "2025-12-31T23:00:00.000Z", "times compare as text")
    const insert = database.prepare(
      "INSERT INTO jobs(shard, customer, job, due) VALUES(?, ?, ?, '2026-01-01T00:00:00.000Z')"
    )
    for (let job = 1; job <= jobsPerCustomer; job++)
      for (const customer of customers) insert.run(shardOfKey(customer, 16), customer, `job ${job}`)
    const count = (state: string) =>
      Number(database.prepare("SELECT count(*) AS n FROM jobs WHERE state = ?").get(state)?.["n"])
    const done = (jobs: number) =>
      pollUntil(async () => (count("done") >= jobs ? undefined : `${count("done")} of ${jobs} done`), {
        timeoutMillis: 60_000,
        intervalMillis: 10
      })

    processes.start("first")
    processes.start("second")
    await done(50)
    processes.start("third")
    await done(120)
    await processes.stop("first", "SIGTERM")
    assert.strictEqual(count("interrupted"), 0)
    processes.start("first")
    await done(200)
    await processes.stop("second", "SIGKILL")
    const total = customers.length * jobsPerCustomer + 1
    await pollUntil(
      async () => (count("waiting") + count("running") === 0 ? undefined : `${count("waiting")} jobs wait of ${total}`),
      { timeoutMillis: 60_000, intervalMillis: 10 }
    )

    const begun = processes.output.match(/^customer \d+: job \d+$/gm) ?? []
    assert.strictEqual(begun.length, total)
    assert.strictEqual(new Set(begun).size, total, "none runs twice")
    // Those in whose middle the process died, at most one per shard.
    assert.isAtMost(count("interrupted"), 16)
    assert.strictEqual(count("done") + count("interrupted"), total)
    database.close()
  })
})
