/** The benchmarks by name. */
import { randomInt } from "node:crypto"

import { chosenBy } from "@coterie/tools-trials/harness/commandLine"

import { callsBenchmark, callsTables } from "./calls/callsBenchmark.ts"
import { cronTrial } from "./cron/cronTrial.ts"
import { missedGoals } from "./deploy/core/missedGoals.ts"
import { deployBenchmark } from "./deploy/deployBenchmark.ts"
import { deployTables } from "./deploy/deployTables.ts"
import { failoverBenchmark, failoverTable } from "./election/failoverBenchmark.ts"
import { idleBenchmark, idleTable } from "./election/idleBenchmark.ts"
import { electionSystems } from "./election/systems.ts"
import { entitiesBenchmark } from "./entities/entitiesBenchmark.ts"
import { featuresBenchmark } from "./features/featuresBenchmark.ts"
import type { BenchmarkReport } from "./harness/BenchmarkReport.ts"
import { judgeBenchmark } from "./judge/judgeBenchmark.ts"
import { leadBenchmark } from "./lead/leadBenchmark.ts"
import { membershipBenchmark } from "./membership/membershipBenchmark.ts"
import { platformBenchmark } from "./platform/platformBenchmark.ts"
import { scaleBenchmark } from "./scale/scaleBenchmark.ts"
import { shardsBenchmark, shardsTables } from "./shards/shardsBenchmark.ts"

/** How a benchmark is to be run. */
export interface BenchmarkOptions {
  /** Whether to take the long way where there is one. */
  readonly full: boolean
  /** Only what a system costs at rest, where that is a part of its own. */
  readonly idle: boolean
  /** Rounds of each kind, where there are rounds; undefined for as many as `full` says. */
  readonly rounds: number | undefined
  /** Length of a window of rest in s, where there is one; undefined for as long as `full` says. */
  readonly seconds: number | undefined
  /** The first seed, where the inputs are random. */
  readonly seed?: number | undefined
  /** Names of scenarios, where there are some; none for all. */
  readonly scenarios: ReadonlyArray<string>
  /** Names of the systems to compare, where they can be chosen; none for all. */
  readonly systems: ReadonlyArray<string>
  /** Nodes of a cluster, where it may have any number; undefined for each scenario's own. */
  readonly nodes: number | undefined
  /** Groups of a platform; undefined for each of its usual sizes. */
  readonly groups: number | undefined
  /** Folders of other built checkouts, where they can be measured beside this one. */
  readonly checkouts: ReadonlyArray<string>
}

/** Runs a benchmark. */
export type Benchmark = (options: BenchmarkOptions) => BenchmarkReport | Promise<BenchmarkReport>

/** Says how far a benchmark has come, beside its result. */
const say = (line: string): void => console.error(line)

/** Every benchmark by its name on the command line. */
export const benchmarks: Readonly<Record<string, Benchmark>> = {
  calls: async ({ full, rounds = full ? 7 : 3, scenarios, seconds = 2 }) => {
    const { broken, ...data } = await callsBenchmark({ rounds, scenarios, seconds })
    return { tables: callsTables({ ...data, broken }), data, broken }
  },
  cron: ({ rounds = 100, seconds = 2 }) => cronTrial(seconds, rounds),
  deploy: async ({ scenarios, seconds = 10, systems }) => {
    const data = await deployBenchmark({ scenarios, seconds, systems }, say)
    return { tables: deployTables(data), data, broken: missedGoals(data.rows) }
  },
  election: async ({ full, idle, rounds = full ? 100 : 20, seconds = full ? 120 : 30, systems }) => {
    const chosen = chosenBy("system", systems, electionSystems, ({ id }) => id)
    const atRest = await idleBenchmark(chosen, seconds, say)
    const failovers = idle ? [] : await failoverBenchmark(chosen, rounds, say)
    return {
      tables: [...(idle ? [] : [failoverTable(failovers)]), idleTable(atRest)],
      data: idle ? { idle: atRest } : { failovers, idle: atRest },
      broken: []
    }
  },
  entities: ({ full, rounds = full ? 7 : 3, seconds = 2 }) => entitiesBenchmark(rounds, seconds),
  features: ({ rounds = 3, scenarios, seed = randomInt(1, 1e9) }) =>
    featuresBenchmark({ rounds, scenarios, seed }, say),
  judge: ({ checkouts, rounds = 1000, seed = 1 }) => judgeBenchmark(rounds, seed, checkouts),
  lead: ({ rounds = 3, seconds = 10 }) => leadBenchmark({ rounds, leaseSeconds: seconds }, say),
  membership: async ({ nodes, rounds, scenarios }) => {
    const data = await membershipBenchmark({ names: scenarios, nodes, rounds }, say)
    return { tables: [data.table, `${data.machine}; ${data.load}`], data, broken: data.broken }
  },
  platform: ({ checkouts, groups, idle, seconds = 120, systems }) =>
    platformBenchmark({ checkouts, groups, joins: !idle, restSeconds: seconds, systems }, say),
  scale: ({ nodes, scenarios, seconds = 3 }) =>
    scaleBenchmark({ names: scenarios, size: nodes, restSeconds: seconds }, say),
  shards: async ({ full, rounds = full ? 10 : 2, scenarios, systems }) => {
    const sizes = full ? [64, 640] : [64]
    const { broken, ...data } = await shardsBenchmark({ rounds, scenarios, sizes, systems }, say)
    return { tables: shardsTables({ ...data, broken }), data, broken }
  }
}
