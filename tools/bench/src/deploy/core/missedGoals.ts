/** What the benchmark finds, and the goals that shards with standbys must meet. */
import type { Figures } from "./figures.ts"

/** What happens to a running service. */
export type ScenarioName = "rolling-restart" | "kill"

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
  readonly seconds: number
  /** What the service still lacked when the benchmark stopped waiting; undefined when it came to rest. */
  readonly stuck: string | undefined
}

/** A tenth of the clients' timeout. */
const slowestMillis = 500
/** Fewer requests prove nothing. The clients send at least 120 a second. */
const requestsMin = 500
/**
 * Leases are renewed every second and a kill strikes anywhere in between, so two equal failovers differ by that, and by
 * the clients' pace.
 */
const failoverSpreadMillis = 1250

/** Each goal that was missed, as a sentence. Parts of the benchmark that did not run miss none. */
export const missedGoals = (rows: ReadonlyArray<DeployRow>): ReadonlyArray<string> => {
  const yardstick = rows.find(({ system }) => system === "nothing-to-load")
  return rows
    .filter(({ system }) => system === "standbys")
    .flatMap((row) => missedIn(row, yardstick).map((goal) => `${row.scenario}: ${goal}`))
}

const missedIn = (row: DeployRow, yardstick: DeployRow | undefined): ReadonlyArray<string> => {
  const { calls, reads, scenario, stuck } = row
  if (stuck !== undefined) return [`the service did not come to rest: ${stuck}`]
  const goals: Record<ScenarioName, ReadonlyArray<string>> = {
    "rolling-restart": [...failures(calls, "calls"), ...slowness(calls, "call", slowestMillis)],
    kill: [
      ...lateFailover(calls, yardstick),
      ...tooFew(reads, "bounded reads"),
      ...failures(reads, "bounded reads"),
      ...slowness(reads, "bounded read", slowestMillis)
    ]
  }
  return [...tooFew(calls, "calls"), ...goals[scenario]]
}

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
