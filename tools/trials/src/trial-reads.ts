/**
 * `npm run trial:reads`: bounded reads at a far node of real engines, under faults and in a rolling restart. Needs root
 * and HAProxy.
 */
import { parseArgs } from "node:util"

import { Effect } from "effect"

import { chosenBy, orUsage, requireNamespaces } from "./harness/commandLine.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { readsEngines } from "./reads/engines.ts"
import { brokenPromises, describeReport, type ReadsReport } from "./reads/report.ts"
import { brokenByRestarts, describeRestarts, type RestartReport, runRollingRestart } from "./reads/rollingRestart.ts"
import { runReadsTrial } from "./reads/runReadsTrial.ts"

const usage =
  "usage: npm run trial:reads -- [--engine rqlite|etcd]... [--part faults|restarts]... [--only PATTERN] [--json]"

const readCommand = () => {
  const { values } = parseArgs({
    options: {
      engine: { type: "string", multiple: true, default: [] },
      part: { type: "string", multiple: true, default: [] },
      only: { type: "string", default: "" },
      json: { type: "boolean", default: false }
    }
  })
  requireNamespaces()
  return {
    engines: chosenBy("engine", values.engine, readsEngines, ({ name }) => name),
    parts: chosenBy("part", values.part, ["faults", "restarts"]),
    only: new RegExp(values.only),
    json: values.json
  }
}

const { engines, json, only, parts } = orUsage(readCommand, usage)

const reports: Array<ReadsReport | RestartReport> = []
const record = (report: ReadsReport | RestartReport, text: string, broken: ReadonlyArray<string>) => {
  reports.push(report)
  if (!json) console.log(text)
  for (const line of broken) {
    console.error(`${report.engine}: BROKEN: ${line}`)
    process.exitCode = 1
  }
}
for (const engine of engines) {
  if (parts.includes("faults")) {
    const report = await untilSignal(Effect.scoped(runReadsTrial(engine, only)))
    record(report, describeReport(report), brokenPromises(report))
  }
  if (parts.includes("restarts")) {
    const report = await untilSignal(Effect.scoped(runRollingRestart(engine, only)))
    record(report, describeRestarts(report), brokenByRestarts(report))
  }
}
if (json) console.log(JSON.stringify(reports, null, 2))
