/** What a mover remembers of its jobs: how large they may be, which keep failing, and what an operator should know. */
import { afterFailure, explainFailure, type Backoff } from "./core/backoff.ts"
import { routeOf } from "./core/cutJobs.ts"
import { growthRatio, firstTrust, nextTrust, type Trust } from "./core/jobBytes.ts"
import { type Experience, type Inspection, type JobRules } from "./core/jobLimits.ts"
import type { PlacedJob } from "./core/nextStep.ts"
import { firstJobKeys, nextJobKeys } from "./core/pause.ts"
import { roomOf } from "./core/usage.ts"
import type { JobEnd } from "./migrateJob.ts"
import type { MoveProblem } from "./SlotMover.ts"

/** A wait is a problem after this long. A job takes about a second, and a failover a few. */
const waitMillisMax = 6000

/** Moves that were given up and are not ordered again are a problem for this long. */
const stuckMillis = 600_000

/** The memory of one mover. Times are on one monotonic clock. */
export interface JobHistory extends Experience {
  /** A run of moves begins: its slots are other slots, so their estimates are trusted again. */
  begin(): void
  /** Takes in how a job ended. */
  noteEnd(end: JobEnd, nowMillis: number): void
  /**
   * Takes in how much the target of a completed job grew; returns by which factor the estimate was off, if that can be
   * told.
   */
  noteGrowth(job: PlacedJob, after: Inspection["view"]): number | undefined
  /** The run is waiting for this; undefined when it no longer waits. */
  noteWait(sentence: string | undefined, nowMillis: number): void
  /** The run has ended, with the reason for which it gave moves up, if it did. */
  end(stuck: string | undefined, nowMillis: number): void
  problem(nowMillis: number): MoveProblem | undefined
  forgetFailures(): void
}

export const makeJobHistory = (rules: () => JobRules): JobHistory => {
  const keys = new Map<string, number>()
  const trust = new Map<string, Trust>()
  const backoffs = new Map<string, Backoff>()
  let wait: Since | undefined
  let stuck: Since | undefined
  let failing: string | undefined
  return {
    keys,
    trust,
    backoffs,
    begin: () => {
      keys.clear()
      trust.clear()
    },
    noteEnd: ({ failure, job, pauseMillis }, nowMillis) => {
      const route = routeOf(job)
      if (failure !== undefined) {
        const backoff = afterFailure(backoffs.get(route), explainFailure(job, failure), nowMillis)
        backoffs.set(route, backoff)
        // One failure may be a failover, but a missing right does not pass.
        if (backoff.failures > 1 || /NOPERM|NOAUTH|WRONGPASS/.test(failure)) failing = backoff.problem
        return
      }
      if (backoffs.get(route)?.problem === failing) failing = undefined
      backoffs.delete(route)
      stuck = undefined
      const allowed = keys.get(job.from) ?? firstJobKeys(rules().pauseMaxMillis)
      keys.set(job.from, nextJobKeys(allowed, { keys: job.keys, pauseMillis }, rules().pauseMaxMillis))
    },
    noteGrowth: ({ bytes, from, target }, after) => {
      const usage = after.primaries.find(({ id }) => id === target.id)?.usage
      // A server that evicts to make room does not grow.
      if (usage === undefined || roomOf(target.usage, rules()) === Infinity) return undefined
      const ratio = growthRatio(bytes, usage.dataBytes - target.usage.dataBytes)
      trust.set(from, nextTrust(trust.get(from) ?? firstTrust, ratio))
      return ratio
    },
    noteWait: (sentence, nowMillis) => {
      wait = sentence === undefined ? undefined : { sentence, sinceMillis: wait?.sinceMillis ?? nowMillis }
    },
    end: (sentence, nowMillis) => {
      wait = failing = undefined
      stuck = sentence === undefined ? undefined : { sentence, sinceMillis: nowMillis }
    },
    problem: (nowMillis) => {
      if (stuck !== undefined && nowMillis - stuck.sinceMillis < stuckMillis)
        return { sentence: stuck.sentence, isStuck: true }
      const isLong = wait !== undefined && nowMillis - wait.sinceMillis >= waitMillisMax
      const sentence = failing ?? (isLong ? wait?.sentence : undefined)
      return sentence === undefined ? undefined : { sentence, isStuck: false }
    },
    forgetFailures: () => {
      backoffs.clear()
      stuck = failing = undefined
    }
  }
}

interface Since {
  readonly sentence: string
  readonly sinceMillis: number
}
