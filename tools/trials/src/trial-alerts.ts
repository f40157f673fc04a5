/**
 * `npm run trial:alerts [-- --job leaders|slots|shards] [--only PATTERN]`: the shipped alerts and dashboard against
 * real faults; needs root and ip netns.
 */
import { parseArgs } from "node:util"

import { Effect } from "effect"

import { clusters, runAlertsTrial } from "./alerts/runAlertsTrial.ts"
import { alertNames, panelQueries, platformAlerts } from "./alerts/shipped.ts"
import { bundleAgent } from "./harness/bundleAgent.ts"
import { chosenBy, orUsage } from "./harness/commandLine.ts"
import { untilSignal } from "./harness/untilSignal.ts"

const usage = "usage: npm run trial:alerts -- [--job leaders|slots|shards]... [--only PATTERN]"

const readCommand = () => {
  const { job, only } = parseArgs({
    options: { job: { type: "string", multiple: true, default: [] }, only: { type: "string" } }
  }).values
  const chosen = chosenBy("job", job, Object.entries(clusters), ([name]) => name)
  return { chosen, only: new RegExp(only ?? ""), isWhole: job.length === 0 && only === undefined }
}

const { chosen, isWhole, only } = orUsage(readCommand, usage)

const reports = await Effect.gen(function* () {
  const bin = yield* bundleAgent
  const trials = chosen.map(([, start]) =>
    Effect.scoped(Effect.flatMap(start(bin), (cluster) => runAlertsTrial(cluster, only)))
  )
  return yield* Effect.all(trials, { concurrency: "unbounded" })
}).pipe(Effect.scoped, untilSignal)
const fired = new Set(reports.flatMap((report) => report.fired))
const panels = new Set(reports.flatMap((report) => report.panels))
console.log(`${fired.size} of ${alertNames.length} alerts fired for their faults`)
console.log(`${panels.size} of the dashboard's ${panelQueries.length} queries returned data`)

const untried = [
  ...alertNames
    .filter((name) => !fired.has(name) && !platformAlerts.includes(name))
    .map((name) => `${name} has no fault`),
  ...panelQueries.filter(({ name }) => !panels.has(name)).map(({ name }) => `no data for ${name}`)
]
for (const line of [...reports.flatMap(({ broken }) => broken), ...(isWhole ? untried : [])]) {
  console.error(`BROKEN: ${line}`)
  process.exitCode = 1
}
