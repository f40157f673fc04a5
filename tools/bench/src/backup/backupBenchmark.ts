/** A backup through the agent beside the engine's own tool, on a platform with TLS and accounts. */
import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { markdownTable } from "@coterie/tools-trials/harness/table"
import { runOnPlatform } from "@coterie/tools-trials/replicas/backups/runOnPlatform"
import { Effect } from "effect"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"

export interface BackupRun {
  readonly agentSeconds: number
  readonly toolSeconds: number
  /** The peak of the agent that grew most. */
  readonly grownMegabytes: number
  readonly keptLease: boolean
  readonly writes: number
}

const missedIn = (run: BackupRun): ReadonlyArray<string> =>
  Object.entries({
    "a backup takes over 1.5 times as long as with the engine's tool": run.agentSeconds > 1.5 * run.toolSeconds,
    "an agent grows by 100 MB or more": run.grownMegabytes >= 100,
    "the agents' leader lost its lease": !run.keptLease,
    "no write succeeded": run.writes === 0
  }).flatMap(([target, isMissed]) => (isMissed ? target : []))

const cellsOf = ({ agentSeconds, grownMegabytes, keptLease, toolSeconds, writes }: BackupRun) => [
  `${agentSeconds.toFixed(2)} s`,
  `${toolSeconds.toFixed(2)} s`,
  `${grownMegabytes.toFixed(0)} MB`,
  keptLease ? "kept" : "lost",
  String(writes)
]

export const backupBenchmark = async (systems: ReadonlyArray<string>, megabytes: number): Promise<BenchmarkReport> => {
  const engines = (["etcd", "rqlite"] as const).filter((one) => systems.length === 0 || systems.includes(one))
  if (engines.length < systems.length) throw new CommandError("--system must be etcd or rqlite")
  const program = new URL("backupProcess.ts", import.meta.url)
  const results = await Effect.runPromise(runOnPlatform<BackupRun>(program, engines, megabytes))
  const rows = results.flatMap(({ history, plan }) => (history ? [[plan.engine, ...cellsOf(history)]] : []))
  return {
    tables: [markdownTable([`${megabytes} MB`, "agent", "engine's tool", "growth", "lease", "writes"], rows)],
    data: { results },
    broken: results.flatMap(({ failures, history, plan }) =>
      (history ? missedIn(history) : failures).map((why) => `${plan.engine}: ${why}`)
    )
  }
}
