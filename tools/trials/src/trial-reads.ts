/**
 * `npm run trial:reads [-- --engine rqlite|etcd] [--restarts-only] [--json]`: bounded reads at a far node of real
 * engines, under faults and in a rolling restart; needs root, ip netns and HAProxy.
 */
import { parseArgs } from "node:util"

import { Effect } from "effect"

import { readsEngines } from "./reads/engines.ts"
import { brokenPromises, describeReport, type ReadsReport } from "./reads/report.ts"
import { brokenByRestarts, describeRestarts, type RestartReport, runRollingRestart } from "./reads/rollingRestart.ts"
import { runReadsTrial } from "./reads/runReadsTrial.ts"

const { values } = parseArgs({
  options: {
    engine: { type: "string" },
    "restarts-only": { type: "boolean", default: false },
    json: { type: "boolean", default: false }
  }
})
const chosen = readsEngines.filter(({ name }) => (values.engine ?? name) === name)
if (chosen.length === 0) {
  console.error(`--engine is rqlite or etcd, not "${values.engine}"`)
  process.exitCode = 2
}

const reports: Array<ReadsReport | RestartReport> = []
const record = (report: ReadsReport | RestartReport, text: string, broken: ReadonlyArray<string>) => {
  reports.push(report)
  if (!values.json) console.log(text)
  for (const line of broken) {
    console.error(`${report.engine}: BROKEN: ${line}`)
    process.exitCode = 1
  }
}
for (const engine of chosen) {
  if (!values["restarts-only"]) {
    const report = await Effect.runPromise(Effect.scoped(runReadsTrial(engine)))
    record(report, describeReport(report), brokenPromises(report))
  }
  const restarts = await Effect.runPromise(Effect.scoped(runRollingRestart(engine)))
  record(restarts, describeRestarts(restarts), brokenByRestarts(restarts))
}
if (values.json) console.log(JSON.stringify(reports, null, 2))
