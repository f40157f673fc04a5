/** What the benchmark finds, and the goals that shards with standbys must meet. */
import type { Figures } from "./figures.ts"

/** What happens to a running service. */
export type ScenarioName =
  | "rolling-restart"
  | "store-outage"
  | "kill"
  | "fourth-process"
  | "long-outage"
  | "new-first"
  | "broken-release"

/** `nothing-to-load` is the yardstick for `kill`: shards without state that answer as soon as they have an owner. */
export type SystemName = "standbys" | "no-state" | "effect" | "nothing-to-load"

/** One system in one scenario. */
export interface DeployRow {
  readonly system: SystemName
  readonly scenario: ScenarioName
  readonly calls: Figures
  /** At the level `bounded_staleness:2`; only shards with state have any. */
  readonly reads: Figures
  /** How often a process began to load a shard. */
  readonly loads: number
  readonly movesPerShard: number
  /** How many processes of a broken release the rollout has started. */
  readonly brokenProcesses: number
  readonly seconds: number
  /** What the service still lacked when the benchmark stopped waiting; undefined when it came to rest. */
  readonly stuck: string | undefined
}

/** Reads a second in the caller's own process, one at a time. */
export interface LocalReads {
  readonly bounded: number
  /** The limit: an async function that reads a `Map`. */
  readonly plain: number
}

/** A tenth of the clients' timeout. */
const slowestMillis = 500
const movesPerShardMax = 1.3
/** Of the calls during a broken release. */
const failedShareMax = 0.01
/** Of the plain reads' rate. */
const localReadsShareMin = 0.05
/** Fewer requests prove nothing. The clients send at least 120 a second. */
const requestsMin = 500
/**
 * Leases are renewed every second and a kill strikes anywhere in between, so two equal failovers differ by that, and by
 * the clients' pace.
 */
const failoverSpreadMillis = 1250

/** Each goal that was missed, as a sentence. Parts of the benchmark that did not run miss none. */
export const missedGoals = (
  rows: ReadonlyArray<DeployRow>,
  localReads: LocalReads | undefined
): ReadonlyArray<string> => {
  const yardstick = rows.find(({ system }) => system === "nothing-to-load")
  const missed = rows.flatMap((row) =>
    (row.system === "standbys" ? missedIn(row, yardstick) : missedWithoutState(row)).map(
      (goal) => `${row.scenario}: ${goal}`
    )
  )
  const share = localReads && localReads.bounded / localReads.plain
  return share === undefined || share >= localReadsShareMin
    ? missed
    : [
        ...missed,
        `local reads reach ${(100 * share).toFixed(1)} % of the rate of a Map; the goal is ${100 * localReadsShareMin} %`
      ]
}

const missedIn = (row: DeployRow, yardstick: DeployRow | undefined): ReadonlyArray<string> => {
  const { calls, loads, reads, scenario, stuck } = row
  if (stuck !== undefined) return [`the service did not come to rest: ${stuck}`]
  const goals: Record<ScenarioName, ReadonlyArray<string>> = {
    "rolling-restart": [...failures(calls, "calls"), ...slowness(calls, "call", slowestMillis)],
    "store-outage": loads === 0 ? [] : [`${loads} loads; the goal is none`],
    kill: [
      ...lateFailover(calls, yardstick),
      ...tooFew(reads, "bounded reads"),
      ...failures(reads, "bounded reads"),
      ...slowness(reads, "bounded read", slowestMillis)
    ],
    "fourth-process": failures(calls, "calls"),
    "long-outage": failures(calls, "calls"),
    "new-first": failures(calls, "calls"),
    "broken-release": [...notStalled(row), ...tooManyFailures(calls)]
  }
  return [...tooFew(calls, "calls"), ...goals[scenario]]
}

/** With standbys a shard goes where it is warm, so only shards without state have a goal for their moves. */
const missedWithoutState = (row: DeployRow): ReadonlyArray<string> => {
  const { calls, movesPerShard, scenario, system } = row
  if (system !== "no-state") return []
  if (scenario === "long-outage") return failures(calls, "calls without state")
  // Without a standby, calls fail whenever a shard loads, in a sound release too.
  if (scenario === "broken-release") return notStalled(row)
  return scenario === "new-first" && movesPerShard > movesPerShardMax
    ? [`${movesPerShard.toFixed(2)} moves a shard; the goal is at most ${movesPerShardMax}`]
    : []
}

const notStalled = ({ brokenProcesses }: DeployRow): ReadonlyArray<string> =>
  brokenProcesses === 1 ? [] : [`the rollout started ${brokenProcesses} processes; it must stall at the first`]

const tooManyFailures = (calls: Figures): ReadonlyArray<string> =>
  calls.failed > failedShareMax * calls.count ? failures(calls, "calls") : []

const tooFew = ({ count }: Figures, what: string): ReadonlyArray<string> =>
  count >= requestsMin ? [] : [`only ${count} ${what} were made; the benchmark needs ${requestsMin}`]

const failures = ({ count, failed, firstError }: Figures, what: string): ReadonlyArray<string> =>
  failed === 0 ? [] : [`${failed} of ${count} ${what} failed, the first with: ${firstError}`]

const slowness = ({ longestWaitMillis }: Figures, what: string, limitMillis: number): ReadonlyArray<string> =>
  longestWaitMillis < limitMillis
    ? []
    : [`a ${what} waited ${longestWaitMillis.toFixed(0)} ms; the goal is under ${limitMillis.toFixed(0)} ms`]

const lateFailover = (calls: Figures, yardstick: DeployRow | undefined): ReadonlyArray<string> =>
  yardstick === undefined || yardstick.stuck !== undefined
    ? ["shards with nothing to load gave no figure to compare with"]
    : slowness(calls, "call", yardstick.calls.longestWaitMillis + failoverSpreadMillis)
