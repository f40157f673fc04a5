/** Scheduled jobs that do nothing, in one replica on one Redis server. */
import { ok } from "node:assert"
import { fileURLToPath } from "node:url"

import { openJobs } from "@coterie/election/jobs"
import { ScheduledJobs } from "@coterie/election/ScheduledJobs"
import { startRedisSetup } from "@coterie/tools-engines"
import { Context, Effect, Layer } from "effect"
import { Redis } from "ioredis"

import { openRedlock } from "../../cron/openRedlock.ts"
import type { Comparison, Feature, Sample } from "../Comparison.ts"
import { coterieCommand } from "../coterieCommand.ts"
import { scopedHandle } from "../scopedHandle.ts"
import { timeOften, timeProgram } from "../timing.ts"

const period = "1h"
const size = 10

let jobsMade = 0

/** A job runs only once in a period, so each tick has new jobs. */
const newJobs = (size: number) => Array.from({ length: size }, () => `job-${jobsMade++}`)

type RunOnce = (name: string) => Effect.Effect<unknown, unknown>

const runAll = (runOnce: RunOnce, names: ReadonlyArray<string>) =>
  Effect.forEach(names, (name) => Effect.map(runOnce(name), (result) => ok(result === "here", `${name} did not run`)), {
    concurrency: "unbounded"
  })

const tick =
  (runOnce: RunOnce): Sample =>
  ({ size }) =>
    timeOften(Effect.suspend(() => runAll(runOnce, newJobs(size))))

/** Reads the records with the client that `coterie` has too. */
const readRecords = `const { Redis } = require(process.argv[1])
const redis = new Redis(process.argv[2])
Promise.all(process.argv.slice(3).map((name) => redis.hgetall("{coterie}:" + name))).then((records) => {
  assert(records.every(({ notes }) => notes))
  console.log(records)
  return redis.quit()
})`

export const feature: Feature = Effect.gen(function* () {
  const { url: store } = yield* startRedisSetup({ engine: "redis", topology: "single" })
  const coterie = yield* coterieCommand
  const functions = yield* scopedHandle(() => openJobs({ store, name: "shop" }))
  const jobs = Context.get(yield* Layer.build(ScheduledJobs.layer({ store, name: "bank" })), ScheduledJobs)
  const locks = yield* Effect.acquireRelease(
    Effect.promise(() => openRedlock(store, { retryCount: 0 })),
    (opened) => Effect.promise(() => opened.quit())
  )
  const runLocked = async (name: string) => {
    await (await locks.lock(name, 10_000)).unlock()
    return "here"
  }
  const redis = yield* Effect.acquireRelease(
    Effect.sync(() => new Redis(store)),
    (opened) => Effect.promise(() => opened.quit())
  )
  /** A lock alone would let a replica with a late clock run the tick again, and would leave no status. */
  const runRecorded = async (name: string) => {
    const lock = await locks.lock(name, 10_000)
    const atMillis = Date.now()
    const isDue = atMillis - Number(await redis.hget(`runs:${name}`, "tick")) > 1_800_000
    if (isDue) {
      await redis.hset(`runs:${name}`, "tick", atMillis)
      await redis.hset(`runs:${name}`, "run", JSON.stringify({ atMillis, outcome: "succeeded" }))
    }
    await lock.unlock()
    return isDue ? "here" : "elsewhere"
  }
  const runFunction: RunOnce = (name) => Effect.promise(() => functions.runOnce({ name, period }, () => {}))
  const shown = newJobs(10 * size)
  yield* runAll(runFunction, shown)
  const recordsOf = (count: number) => shown.slice(0, count).map((name) => `shop.${name}`)
  const ticksBeside = (name: string, runOnce: (name: string) => Promise<string>): Comparison => ({
    task: "time of the first tick of N jobs",
    size,
    ours: {
      "async: `openJobs`": tick(runFunction),
      "Effect: `ScheduledJobs`": tick((job) => jobs.runOnce({ name: job, period }, Effect.void))
    },
    peer: { name, sample: tick((job) => Effect.promise(() => runOnce(job))) }
  })
  return {
    tick: ticksBeside("`redlock`, which records no run", runLocked),
    "recorded-tick": ticksBeside("`redlock`, with a record of the tick and its outcome", runRecorded),
    command: {
      task: "time to show the last runs of N jobs",
      size,
      ours: {
        "command: `jobs`": (input) => coterie("jobs", `--store=${store}`, ...recordsOf(input.size))
      },
      peer: {
        name: "Node reading N keys with `ioredis`",
        sample: ({ size }) =>
          timeProgram(process.execPath, [
            "--eval",
            readRecords,
            fileURLToPath(import.meta.resolve("ioredis")),
            store,
            ...recordsOf(size)
          ])
      }
    }
  }
})
