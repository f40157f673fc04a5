/** What the agents of a platform cost beside their replicas: at the start, at rest, and while a node joins. */
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { pathToFileURL } from "node:url"

import { engines, locate, missingFor } from "@coterie/tools-engines"
import { bundleProgram } from "@coterie/tools-trials/harness/bundleProgram"
import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { runIsolated } from "@coterie/tools-trials/harness/runIsolated"
import { untilSignal } from "@coterie/tools-trials/harness/untilSignal"
import { type EngineName, engineNames } from "@coterie/tools-trials/replicas/core/planSeed"
import { Effect } from "effect"

import type { BenchmarkReport } from "../harness/BenchmarkReport.ts"
import { missedTargets, type Phase, platformTable } from "./PlatformRun.ts"

/** What the process of one run is told. */
export interface PlatformJob {
  readonly engine: EngineName
  readonly groups: number
  readonly restSeconds: number
  readonly joins: boolean
  /** How long the start and the join may each take. */
  readonly patienceSeconds: number
  /** The path of the example's bundle. */
  readonly program: string
  readonly folder: string
}

interface PlatformOptions extends Pick<PlatformJob, "joins" | "restSeconds"> {
  readonly groups: number | undefined
  readonly systems: ReadonlyArray<string>
  readonly checkouts: ReadonlyArray<string>
}

const ownCheckout = resolve(import.meta.dirname, "../../../..")

/** Longer than the target of a join, so that a near miss gets a figure. */
const patienceSeconds = 420

/** Dozens of servers share the machine: Go's spare threads would spin in each, and etcd's usual heartbeats would fill two cores. */
const thrifty = ["GOMAXPROCS=1", "ETCD_HEARTBEAT_INTERVAL=1000", "ETCD_ELECTION_TIMEOUT=5000"]

/** Runs each engine at each size, one after the other. Only this checkout must meet the targets. */
export const platformBenchmark = async (
  { checkouts, groups, joins, restSeconds, systems }: PlatformOptions,
  say: (line: string) => void
): Promise<BenchmarkReport> => {
  if (groups !== undefined && groups % 4 !== 0)
    throw new CommandError(`--groups is a multiple of 4, so that the nodes begin in balance, not ${groups}`)
  const missing = missingFor("network-namespaces")
  if (missing !== undefined) throw new CommandError(`the benchmark needs network namespaces: ${missing}`)
  const examples = [ownCheckout, ...checkouts].map((checkout) => ({ checkout, example: exampleOf(checkout) }))
  const plans = (systems.length === 0 ? ["etcd"] : systems)
    .map(engineNamed)
    .flatMap((engine) =>
      (groups === undefined ? [16, 60] : [groups]).map((size) => ({ engine, groups: size }))
    )
  const runs = await untilSignal(
    Effect.forEach(
      plans.flatMap((plan) => examples.map(({ checkout, example }) => ({ plan, checkout, example }))),
      ({ checkout, example, plan }) => {
        const isOwn = checkout === ownCheckout
        const title = `${plan.groups} groups of ${plan.engine}${isOwn ? "" : `, ${checkout}`}`
        say(title)
        const measured = runPlatform(example, { ...plan, joins, restSeconds, patienceSeconds })
        return Effect.map(measured, (run) => ({ title, isOwn, ...run }))
      }
    )
  )
  const broken = runs.flatMap((run) => [
    ...(run.failure === undefined ? [] : [`${run.title}: ${run.failure}`]),
    ...(run.isOwn ? missedTargets(run) : [])
  ])
  return { tables: runs.map(platformTable), data: { runs }, broken }
}

const engineNamed = (given: string): EngineName => {
  const engine = engineNames.find((name) => name === given)
  if (engine === undefined) throw new CommandError(`--system is ${engineNames.join(" or ")}, not "${given}"`)
  if (locate(engine) === undefined)
    throw new CommandError(`${engine} is missing; run npm run engines:install`)
  return engine
}

const exampleOf = (checkout: string): URL => {
  const file = resolve(checkout, "examples/platform.ts")
  if (!existsSync(file))
    throw new CommandError(`--checkout names a checkout of Coterie, but ${file} is missing`)
  return pathToFileURL(file)
}

/** The agents' logs are kept if the run fails. */
const runPlatform = Effect.fnUntraced(function* (
  example: URL,
  plan: Omit<PlatformJob, "folder" | "program">
) {
  const program = yield* bundleProgram(example)
  const driver = yield* bundleProgram(new URL("platformProcess.ts", import.meta.url))
  const folder = mkdtempSync(join(tmpdir(), "coterie-platform-"))
  const job: PlatformJob = { ...plan, program, folder }
  // The host finds the engine on its PATH, and the bundled agent finds its version by NODE_PATH.
  symlinkSync(locate(plan.engine) ?? "missing", join(folder, engines[plan.engine].binary))
  const paths = [`PATH=${folder}:${process.env["PATH"]}`, `NODE_PATH=${join(ownCheckout, "node_modules")}`]
  const command = [...paths, ...thrifty, process.execPath, driver, JSON.stringify(job)]
  const log = yield* runIsolated(command, folder, (4 * patienceSeconds + plan.restSeconds) / 60)
  const file = join(folder, "phases.json")
  const phases = existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as ReadonlyArray<Phase>) : []
  const last = phases.at(-1)
  if (last?.name !== (plan.joins ? "join" : "rest") || last.unfinished !== undefined)
    return { phases, failure: `the run is incomplete, and its logs are in ${folder}. ${log}`.trim() }
  rmSync(folder, { recursive: true })
  return { phases, failure: undefined }
}, Effect.scoped)
