/** What the agents of a platform cost beside their replicas: at the start, at rest, and while a node joins. */
import { execFileSync } from "node:child_process"
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"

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
  /** The path of the single executable. */
  readonly program: string
  readonly folder: string
}

interface PlatformOptions extends Pick<PlatformJob, "joins" | "restSeconds"> {
  readonly groups: number | undefined
  readonly systems: ReadonlyArray<string>
  readonly checkouts: ReadonlyArray<string>
}

const ownCheckout = resolve(import.meta.dirname, "../../../..")

const patienceSeconds = 420

/**
 * Go's spare threads would spin in each of dozens of servers. The second variable is the one that the systemd unit
 * sets.
 */
const variables = ["GOMAXPROCS=1", "STATE_DIRECTORY=/var/lib/coterie"]

/** Runs each engine at each size, one after the other. Only this checkout must meet the targets. */
export const platformBenchmark = async (
  { checkouts, groups, joins, restSeconds, systems }: PlatformOptions,
  say: (line: string) => void
): Promise<BenchmarkReport> => {
  const missing = missingFor("network-namespaces")
  if (missing !== undefined) throw new CommandError(`the benchmark needs network namespaces: ${missing}`)
  const plans = (systems.length === 0 ? ["etcd"] : systems)
    .map(engineNamed)
    .flatMap((engine) => (groups === undefined ? [1, 24, 60] : [groups]).map((size) => ({ engine, groups: size })))
  const programs = [ownCheckout, ...checkouts].map((checkout) => ({
    checkout,
    program: buildExecutable(checkout)
  }))
  const runs = await untilSignal(
    Effect.forEach(
      plans.flatMap((plan) => programs.map(({ checkout, program }) => ({ plan, checkout, program }))),
      ({ checkout, plan, program }) => {
        const isOwn = checkout === ownCheckout
        const title = `${plan.groups} groups of ${plan.engine}${isOwn ? "" : `, ${checkout}`}`
        say(title)
        const measured = runPlatform({ ...plan, program, joins, restSeconds, patienceSeconds })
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
  if (locate(engine) === undefined) throw new CommandError(`${engine} is missing; run npm run engines:install`)
  return engine
}

const buildExecutable = (checkout: string): string => {
  const file = resolve(checkout, "packages/node-agent/buildExecutable.ts")
  if (!existsSync(file)) throw new CommandError(`--checkout names a checkout of Coterie, but ${file} is missing`)
  return execFileSync(process.execPath, [file], { encoding: "utf8" }).trim()
}

/** The agents' logs are kept if the run fails. */
const runPlatform = Effect.fnUntraced(function* (plan: Omit<PlatformJob, "folder">) {
  const driver = yield* bundleProgram(new URL("platformProcess.ts", import.meta.url))
  const folder = mkdtempSync(join(tmpdir(), "coterie-platform-"))
  const job: PlatformJob = { ...plan, folder }
  // The host finds the engine on its PATH.
  symlinkSync(locate(plan.engine) ?? "missing", join(folder, engines[plan.engine].binary))
  const command = [`PATH=${folder}:${process.env["PATH"]}`, ...variables, process.execPath, driver, JSON.stringify(job)]
  const log = yield* runIsolated(command, folder, (5 * patienceSeconds + plan.restSeconds) / 60)
  const file = join(folder, "phases.json")
  const phases = existsSync(file) ? (JSON.parse(readFileSync(file, "utf8")) as ReadonlyArray<Phase>) : []
  const last = phases.at(-1)
  if (last?.name !== (plan.joins ? "join" : "status") || last.unfinished !== undefined)
    return { phases, failure: `the run is incomplete, and its logs are in ${folder}. ${log}`.trim() }
  rmSync(folder, { recursive: true })
  return { phases, failure: undefined }
}, Effect.scoped)
