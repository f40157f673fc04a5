/**
 * The trial of balancing: four primaries with a replica each, and clients that send 70 % of their writes to one
 * primary.
 */
import type { EngineStartError } from "@coterie/tools-engines"
import { Effect } from "effect"

import { preload } from "./preload.ts"
import type { Results } from "./Results.ts"
import { runScenario } from "./runScenario.ts"
import { brokenPromises, type ScenarioReport } from "./ScenarioReport.ts"
import type { Scenario } from "./scenarios.ts"
import { type Server, startCluster } from "./Server.ts"
import { makeWorld } from "./World.ts"

const keysPerSlot = 20

/** Runs the scenarios on one cluster, and prints each one's row to standard error as it ends. */
export const balanceTrial = (
  server: Server,
  chosen: ReadonlyArray<Scenario>
): Effect.Effect<Results, EngineStartError> =>
  Effect.gen(function* () {
    const servers = yield* startCluster[server]({ primaries: 4, replicasPerPrimary: 1 })
    yield* Effect.promise(() => preload(servers, keysPerSlot))
    const world = makeWorld(servers)
    yield* Effect.addFinalizer(() => Effect.sync(() => world.client.close()))
    const reports = yield* Effect.forEach(chosen, (scenario, index) =>
      Effect.tap(runScenario(world, scenario, index), (report) =>
        Effect.sync(() => console.error(row(report).join(" | ")))
      )
    )
    return { header, rows: reports.map(row), reports, broken: brokenPromises(reports) }
  }).pipe(Effect.scoped)

const header = [
  "scenario",
  "busiest / mean",
  "slots moved",
  "seconds",
  "longest wait",
  "longest pause by a move",
  "acknowledged",
  "lost",
  "confirmed by WAIT 1",
  "lost"
]

const row = (report: ScenarioReport): ReadonlyArray<string> => [
  report.remark === "" ? report.name : `${report.name} (${report.remark})`,
  `${report.busiestBefore.toFixed(2)} to ${report.busiestAfter.toFixed(2)}`,
  `${report.slotsMoved} in ${report.jobs} jobs`,
  report.seconds.toFixed(1),
  `${report.longestWaitMillis.toFixed(0)} ms`,
  `${report.longestPauseMillis.toFixed(0)} ms`,
  String(report.acknowledged),
  String(report.acknowledgedLost),
  String(report.confirmed),
  String(report.confirmedLost)
]
