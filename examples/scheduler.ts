/**
 * A scheduler of several processes. Each job runs once, and the jobs of one customer run one after the other, whichever process has them.
 *
 * Install Coterie as "Install" in its README says. Then run:
 *
 *     node scheduler.ts & node scheduler.ts & node scheduler.ts
 *     node scheduler.ts add "customer 17" "send the report" 2026-12-24T18:00:00Z
 *
 * A process that is told to stop finishes the jobs that it has begun; others go on with the rest at once. When a process dies in the middle of a
 * job, that job is marked `interrupted`: only you know whether it may run again.
 *
 * For a job on a fixed schedule, `openJobs` of `@coterie/election/jobs` is enough, and needs no table.
 */
import { DatabaseSync } from "node:sqlite"
import { setTimeout } from "node:timers/promises"

import { runShards, shardOfKey } from "@coterie/rebalancer/runShards"

/** What a job does. */
const perform = async (customer: string, job: string): Promise<void> => {
  console.log(`${customer}: ${job}`)
  await setTimeout(50)
}

const shardCount = 16

const database = new DatabaseSync("jobs.db", { timeout: 5000 })
database.exec(`
  PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS jobs(
    id INTEGER PRIMARY KEY, shard INTEGER, customer TEXT, job TEXT, due TEXT, state TEXT DEFAULT 'waiting', token INTEGER)`)

const [command, customer = "", job = "", due = new Date().toISOString()] = process.argv.slice(2)
if (command === "add") {
  const insert = database.prepare("INSERT INTO jobs(shard, customer, job, due) VALUES(?, ?, ?, ?)")
  // In UTC whatever the time zone, so that times compare as text; throws for what is no time.
  insert.run(shardOfKey(customer, shardCount), customer, job, new Date(due).toISOString())
  process.exit()
}

const interrupt = database.prepare(`
  UPDATE jobs SET state = 'interrupted' WHERE shard = ? AND state = 'running' AND token < ?`)
const begin = database.prepare(`
  UPDATE jobs SET state = 'running', token = ? WHERE id = (
    SELECT id FROM jobs WHERE shard = ? AND state = 'waiting' AND due <= ? ORDER BY due, id LIMIT 1)
  RETURNING id, customer, job`)
const finish = database.prepare(
  "UPDATE jobs SET state = 'done' WHERE id = ? AND state = 'running' AND token = ?"
)

await runShards({
  name: "jobs",
  shards: shardCount,
  store: "sqlite:coterie.db",
  run: async (shard, { check, signal, token }) => {
    interrupt.run(shard, token)
    while (!signal.aborted) {
      check()
      const next = begin.get(token, shard, new Date().toISOString())
      if (next === undefined) {
        await setTimeout(200, undefined, { signal }).catch(() => {})
        continue
      }
      await perform(String(next["customer"]), String(next["job"]))
      finish.run(Number(next["id"]), token)
    }
  }
})
