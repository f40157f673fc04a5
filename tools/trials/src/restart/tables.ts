/** The trial's results in Markdown. */
import { Duration } from "effect"

import { markdownTable } from "../harness/table.ts"
import type { HandOverReport } from "./handOvers.ts"
import type { RoundReport } from "./rounds.ts"

/** One round on one cluster. */
export interface RestartRow {
  readonly cluster: string
  readonly how: string
  readonly report: RoundReport
}

/** A line for each round. */
export const restartTable = (rows: ReadonlyArray<RestartRow>): string =>
  markdownTable(
    ["cluster", "round", "duration", "acknowledged writes", "lost", "failed", "longest gap"],
    rows.map(({ cluster, how, report: { acknowledged, duration, failed, longestShardGapMillis, lost } }) => [
      cluster,
      how,
      `${Math.round(Duration.toSeconds(duration))} s`,
      acknowledged,
      lost,
      failed,
      `${longestShardGapMillis} ms`
    ])
  )

const sum = (values: ReadonlyArray<number>): number => values.reduce((total, value) => total + value, 0)

/** A line for each server, method and condition. */
export const handOverTable = (reports: ReadonlyArray<HandOverReport>): string =>
  markdownTable(
    [
      "server",
      "method",
      "condition",
      "moved",
      "acknowledged writes",
      "lost: ioredis, redis-py",
      "longest pause",
      "unasked failovers"
    ],
    Array.from(
      Map.groupBy(reports, ({ condition, how, server }) => [server, how, condition].join("|")),
      ([key, same]) => {
        const clients = same.flatMap((one) => one.clients)
        const byName = [...Map.groupBy(clients, ({ name }) => name).values()]
        return [
          ...key.split("|"),
          `${same.filter(({ hasMoved }) => hasMoved).length} of ${same.length}`,
          String(sum(clients.map(({ acknowledged }) => acknowledged))),
          byName.map((runs) => sum(runs.map(({ lost }) => lost))).join(", "),
          `${Math.max(...clients.map(({ pauseMillis }) => pauseMillis))} ms`,
          String(sum(same.map(({ unasked }) => unasked)))
        ]
      }
    )
  )
