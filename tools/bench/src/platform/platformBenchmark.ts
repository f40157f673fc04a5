/** What the agents of a platform cost beside their replicas: at the start, at rest, and while a node joins. */
import { execFileSync } from "node:child_process"
import { existsSync, symlinkSync } from "node:fs"
import { join, resolve } from "node:path"

import { engines, locate } from "@coterie/tools-engines"
import { CommandError } from "@coterie/tools-trials/harness/CommandError"
import { oneOf, requireNamespaces } from "@coterie/tools-trials/harness/commandLine"
import { makeRunner } from "@coterie/tools-trials/harness/runPlans"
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
  requireNamespaces()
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
  const engine = oneOf("system", given, engineNames)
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
  const run = yield* makeRunner<typeof plan & { readonly seed: number }, ReadonlyArray<Phase>>({
    trial: "platform",
    seedProcess: new URL("platformProcess.ts", import.meta.url),
    prepare: (_, folder) => {
      // The host finds the engine on its PATH.
      symlinkSync(locate(plan.engine) ?? "missing", join(folder, engines[plan.engine].binary))
      return {
        job: { ...plan, folder } satisfies PlatformJob,
        variables: [`PATH=${folder}:${process.env["PATH"]}`, ...variables],
        minutes: (5 * patienceSeconds + plan.restSeconds) / 60
      }
    },
    judge: (phases) => {
      const last = phases.at(-1)
      return last?.name === (plan.joins ? "join" : "status") && last.unfinished === undefined
        ? []
        : ["the run is incomplete"]
    }
  })
  const { failures, folder, history = [] } = yield* run({ ...plan, seed: 1 })
  return { phases: history, failure: failures.length === 0 ? undefined : `${failures.join()}; see ${folder}/seed.log` }
}, Effect.scoped)
