/** What three processes and their database cost while no client calls. */
import { Effect } from "effect"

import { processCost, processTree } from "../harness/processCost.ts"
import { firstProcesses, type ServiceOptions, startService } from "./startService.ts"

/** The cost of one service. Shares are of one core, in %. */
export interface RestRow extends Pick<ServiceOptions, "shards" | "hasState"> {
  /** The three processes together. */
  readonly processesPercent: number
  readonly databasePercent: number
  /** Queries and other messages that PostgreSQL answered. */
  readonly repliesPerSecond: number
}

/** Measures for so many seconds, once every copy is warm. */
export const costAtRest = Effect.fnUntraced(function* (
  options: Pick<ServiceOptions, "program" | "shards" | "hasState">,
  seconds: number
) {
  const { atRest, postgres, processes, start } = yield* startService({
    ...options,
    loadMillis: 0,
    hasClients: false
  })
  yield* Effect.promise(() => Promise.all(firstProcesses.map((name) => start(name))).then(() => atRest()))
  const [own, database] = yield* Effect.promise(() =>
    Promise.all([processCost(processes.pids, seconds), processCost(processTree(postgres.node.pid ?? 0), seconds)])
  )
  return {
    shards: options.shards,
    hasState: options.hasState,
    processesPercent: own.cpuMillis / own.seconds / 10,
    databasePercent: database.cpuMillis / database.seconds / 10,
    repliesPerSecond: database.messages / database.seconds
  } satisfies RestRow
}, Effect.scoped)
