/** The report of the benchmark for people, in the form that docs/benchmarks.md has. */
import { markdownTable, whole } from "@coterie/tools-trials/harness/table"

import type { DeployRow, ScenarioName, SystemName } from "./core/missedGoals.ts"
import type { RestRow } from "./costAtRest.ts"

/** What the benchmark measures; a part that did not run is empty. */
export interface DeployReport {
  readonly rows: ReadonlyArray<DeployRow>
  readonly atRest: ReadonlyArray<RestRow>
}

const scenarioTitles: Readonly<Record<ScenarioName, string>> = {
  "rolling-restart": "rolling restart",
  kill: "`kill -9`"
}

const systemTitles: Readonly<Record<SystemName, string>> = {
  standbys: "Coterie, one standby",
  "no-state": "Coterie without `state`",
  effect: "Effect Cluster",
  "nothing-to-load": "Coterie, nothing to load"
}

const duration = (millis: number): string => {
  if (millis === Infinity) return "never answered"
  return millis < 1000 ? `${millis.toFixed(0)} ms` : `${(millis / 1000).toFixed(1)} s`
}

const scenarioTable = (rows: ReadonlyArray<DeployRow>): string =>
  markdownTable(
    [
      "what happens",
      "system",
      "failed calls",
      "longest wait",
      "loads",
      "moves a shard",
      "failed reads",
      "longest wait of a read"
    ],
    rows.map(({ calls, loads, movesPerShard, reads, scenario, stuck, system }) => [
      scenarioTitles[scenario],
      systemTitles[system],
      `${whole(calls.failed)} of ${whole(calls.count)}`,
      stuck === undefined ? duration(calls.longestWaitMillis) : "did not come to rest",
      whole(loads),
      movesPerShard.toFixed(2),
      reads.count === 0 ? "" : `${whole(reads.failed)} of ${whole(reads.count)}`,
      reads.count === 0 ? "" : duration(reads.longestWaitMillis)
    ])
  )

const restTable = (rows: ReadonlyArray<RestRow>): string =>
  markdownTable(
    ["at rest", "shards", "three processes, share of a core", "PostgreSQL, share of a core", "its replies a second"],
    rows.map(({ databasePercent, hasState, processesPercent, repliesPerSecond, shards }) => [
      systemTitles[hasState ? "standbys" : "no-state"],
      whole(shards),
      `${processesPercent.toFixed(1)} %`,
      `${databasePercent.toFixed(1)} %`,
      whole(repliesPerSecond)
    ])
  )

/** One table for each part that ran. */
export const deployTables = ({ atRest, rows }: DeployReport): ReadonlyArray<string> => [
  ...(rows.length === 0 ? [] : [scenarioTable(rows)]),
  ...(atRest.length === 0 ? [] : [restTable(atRest)])
]
