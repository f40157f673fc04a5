/**
 * `npm run trial:reads [-- --engine rqlite|etcd] [--json]`: bounded reads at a far node of real engines, under faults;
 * needs root, ip netns and HAProxy.
 */
import { parseArgs } from "node:util"

import { Effect } from "effect"

import { readsEngines } from "./reads/engines.ts"
import { brokenPromises, describeReport, type ReadsReport } from "./reads/report.ts"
import { runReadsTrial } from "./reads/runReadsTrial.ts"

const { values } = parseArgs({
  options: { engine: { type: "string" }, json: { type: "boolean", default: false } }
})
const chosen = readsEngines.filter(({ name }) => (values.engine ?? name) === name)
if (chosen.length === 0) {
  console.error(`--engine is rqlite or etcd, not "${values.engine}"`)
  process.exitCode = 2
}

const reports: Array<ReadsReport> = []
for (const engine of chosen) {
  const report = await Effect.runPromise(Effect.scoped(runReadsTrial(engine)))
  reports.push(report)
  if (!values.json) console.log(describeReport(report))
  for (const line of brokenPromises(report)) {
    console.error(`${engine.name}: BROKEN: ${line}`)
    process.exitCode = 1
  }
}
if (values.json) console.log(JSON.stringify(reports, null, 2))
