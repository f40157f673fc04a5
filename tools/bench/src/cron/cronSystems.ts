/** The ways to run a job on one replica that `bench -- cron` compares. Each loads only its own packages. */
import { setTimeout } from "node:timers/promises"

import { openRedlock } from "./openRedlock.ts"

/** What a replica gives its system. */
export interface CronSetting {
  readonly store: string
  readonly periodMillis: number
  readonly leaseMillis: number
  readonly jobs: ReadonlyArray<string>
  readonly run: (job: string, tick: number) => Promise<void>
  readonly warned: (job: string, tick: number) => void
}

/** A system in one replica. */
interface Opened {
  /** Called by the replica's scheduler. */
  readonly onTick: (job: string, tick: number) => Promise<unknown>
  readonly stop: () => Promise<unknown>
}

const coterie = async ({ leaseMillis, periodMillis, run, store, warned }: CronSetting): Promise<Opened> => {
  const { openJobs } = await import("@coterie/election/jobs")
  const warn = (fields: Record<string, unknown>, message: string) =>
    message === "the job was skipped"
      ? warned(String(fields["job"]).replace("shop.", ""), Math.round(Date.parse(String(fields["due"])) / periodMillis))
      : console.error(message, fields)
  const { runOnce, stop } = await openJobs({
    store,
    name: "shop",
    lease: leaseMillis,
    logger: { info() {}, warn, error: warn }
  })
  return { onTick: (name, tick) => runOnce({ name, period: periodMillis }, () => run(name, tick)), stop }
}

/**
 * Every replica tries the job's lock at each tick. The lock is released after the job, but not before `keptShare` of a
 * period.
 */
const redlock =
  (keptShare: number) =>
  async ({ leaseMillis, periodMillis, run, store }: CronSetting): Promise<Opened> => {
    const locks = await openRedlock(store, { retryCount: 0 })
    const calls = new Set<Promise<void>>()
    const runLocked = async (job: string, tick: number) => {
      const lock = await locks.lock(job, leaseMillis).catch(() => undefined)
      if (lock === undefined) return
      await Promise.all([run(job, tick), setTimeout(keptShare * periodMillis)])
      await lock.unlock()
    }
    let isStopped = false
    return {
      onTick: async (job, tick) => {
        if (isStopped) return
        const call = runLocked(job, tick)
        calls.add(call)
        await call.finally(() => calls.delete(call))
      },
      stop: () => ((isStopped = true), Promise.all(calls))
    }
  }

/**
 * BullMQ has a scheduler of its own. Each job has a queue, so that a worker gets no job that its release lacks, and no
 * job overlaps itself.
 */
const bullmq = async ({ jobs, periodMillis, run, store }: CronSetting): Promise<Opened> => {
  const [{ Queue, Worker }, { Redis }] = await Promise.all([import("bullmq"), import("ioredis")])
  const connection = new Redis(store, { maxRetriesPerRequest: null })
  const workers = await Promise.all(
    jobs.map(async (job) => {
      const queue = new Queue(job, { connection })
      await queue.setGlobalConcurrency(1)
      // Replacing a scheduler fails if its next job is just being created.
      if ((await queue.getJobSchedulersCount()) === 0)
        await queue.upsertJobScheduler(job, { pattern: `*/${periodMillis / 1000} * * * * *` })
      // The id of a scheduled job ends with the time at which it is due.
      return new Worker(job, ({ id = "" }) => run(job, Math.round(Number(id.split(":").at(-1)) / periodMillis)), {
        connection
      })
    })
  )
  return { onTick: () => Promise.resolve(), stop: () => Promise.all(workers.map((worker) => worker.close())) }
}

/** The systems by name. */
export const cronSystems = {
  Coterie: coterie,
  "redlock, released after the job": redlock(0),
  "redlock, kept for half a period": redlock(0.5),
  BullMQ: bullmq
}

/** The name of a system. */
export type CronSystem = keyof typeof cronSystems
