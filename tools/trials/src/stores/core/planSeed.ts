/** What a seed of `trial:stores` combines. */
import { drawFrom } from "../../harness/randomNumbers.ts"

export const storeNames = ["postgres", "valkey", "etcd", "sqlite"] as const

export type StoreName = (typeof storeNames)[number]

/** One run. */
export interface Plan {
  readonly store: StoreName
  readonly seed: number
  /** How many jobs are due at each tick. */
  readonly jobs: number
  /** The round trip between each replica and the store. */
  readonly distanceMillis: number
  /** Whether the first replica's scheduler is early, so that it runs all jobs. It also leads and coordinates the shards. */
  readonly hasHeadStart: boolean
  /** In PostgreSQL: whether it is behind PgBouncer, whose pool for the application is busy. */
  readonly hasPgBouncer: boolean
  /** In Valkey: whether Sentinels name the primary, and whether one of its two replicas freezes. */
  readonly hasSentinels: boolean
  readonly freezesReplica: boolean
}

/** The default lease of `lead` and `openJobs`. */
export const leaseMillis = 10_000

export const shardCount = 6

/** In PostgreSQL, a transaction keeps the row of this job's lease locked for a whole lease. */
export const lockedJob = "job-0"

/** Times after the first tick. Its jobs outlast a lease, and are still running when a machine dies. */
export const timetable = {
  faultMillis: 1000,
  dyingMillis: 12_500,
  deathMillis: 13_500,
  jobMillis: 14_500,
  periodMillis: 16_000
}

/** The store of a seed, unless one is named. */
export const storeOf = (seed: number): StoreName => storeNames[(seed - 1) % storeNames.length] ?? "postgres"

export const planSeed = (store: StoreName, seed: number): Plan => {
  const { next, pick } = drawFrom(seed)
  const hasHeadStart = next() < 0.7
  // Any five seeds in a row have each size.
  const jobs = [100, 12, 100, 40, 1][seed % 5] ?? 1
  const distanceMillis = pick([30, 30, 30, 5, 0])
  const hasPgBouncer = store === "postgres" && next() < 0.5
  const hasSentinels = store === "valkey" && next() < 0.3
  const freezesReplica = store === "valkey" && next() < 0.8
  // Sentinels name the primary's own address, so no relay can stand in between.
  const isNear = store === "sqlite" || hasSentinels
  return {
    store,
    seed,
    jobs,
    distanceMillis: isNear ? 0 : distanceMillis,
    hasHeadStart,
    hasPgBouncer,
    hasSentinels,
    freezesReplica
  }
}

export const describePlan = (plan: Plan): string =>
  [
    `${plan.jobs} jobs${plan.hasHeadStart ? " in one process" : ""}`,
    `${plan.distanceMillis} ms away`,
    ...(plan.store === "postgres" ? ["a locked row"] : []),
    ...(plan.hasPgBouncer ? ["PgBouncer"] : []),
    ...(plan.hasSentinels ? ["Sentinels"] : []),
    ...(plan.freezesReplica ? ["a frozen replica"] : [])
  ].join(", ")
