/** Runs seeds, several at once. */
import { mkdirSync } from "node:fs"
import { dirname, join } from "node:path"

import { locate, locateCompanion, requireVersions, selfSignedFor } from "@coterie/tools-engines"
import type { TlsFiles } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleAgent } from "../harness/bundleAgent.ts"
import { runPlans, type SeedResult } from "../harness/runPlans.ts"
import { brokenDemands } from "./core/brokenDemands.ts"
import type { History } from "./core/History.ts"
import { type EngineName, engines } from "./engines/engines.ts"
import { scenesOf } from "./record/scenes.ts"

/** What the process of one seed is told. `server` and `coterie` are paths of programs. */
export interface SeedJob {
  readonly engine: EngineName
  readonly seed: number
  readonly server: string
  readonly coterie: string
  readonly folder: string
  readonly trusted: TlsFiles
  readonly untrusted: TlsFiles
  /** Records this scene into the folder `to`, in place of the seed's faults. */
  readonly scene?: { readonly name: string; readonly to: string } | undefined
}

type Plan = Pick<SeedJob, "engine" | "scene" | "seed" | "server">

/** The history of a scene is null. */
export type Result = SeedResult<Plan, History | null>

/** What to run. */
export interface TrialOptions {
  readonly engines: ReadonlyArray<EngineName>
  readonly seeds: ReadonlyArray<number>
  readonly parallel: number
  /** The `coterie` program to judge. Default: a bundle of these sources. */
  readonly program?: string | undefined
  /** Records the scenes whose names match into a folder for each engine, and runs no seeds. */
  readonly record?: { readonly scenes: RegExp; readonly folder: string } | undefined
  readonly onResult?: (result: Result) => void
}

/**
 * The programs of the engine's versions, oldest first. NATS 2.11 is left out: it often fails to recover a stream after
 * a kill.
 */
export const serversOf = (engine: EngineName): ReadonlyArray<string> =>
  (engine === "sentinel"
    ? (["redis", "redis8", "valkey"] as const)
    : ([engine === "redis" ? "redis8" : engine] as const)
  )
    .flatMap((name) => requireVersions(name, "the trial of the diagnosis"))
    .flatMap(({ program }) => program ?? [])
    .slice(engine === "nats" ? -1 : 0)

const plansOf = (engine: EngineName, { record, seeds }: TrialOptions) => {
  const versions = serversOf(engine)
  const plan = (seed: number, scene?: SeedJob["scene"]) => ({
    engine,
    seed,
    scene,
    server: versions[seed % versions.length] ?? engine
  })
  if (record === undefined) return seeds.map((seed) => plan(seed))
  const to = join(record.folder, engine)
  mkdirSync(to, { recursive: true })
  return scenesOf(engines[engine]).flatMap(({ name }, index) =>
    record.scenes.test(name) ? [plan(index + 1, { name, to })] : []
  )
}

/** Gives the results by seed and engine. Seeds take turns between an engine's versions. */
export const runSeeds = Effect.fnUntraced(function* (options: TrialOptions) {
  const coterie = options.program ?? (yield* bundleAgent)
  const certificate = Effect.map(
    selfSignedFor(
      [1, 2, 3, 4, 5, 6].map((host) => `127.0.1.${host}`),
      365
    ),
    ({ files }) => files
  )
  const own = yield* certificate
  const trusted = { ...own, authority: own.certificate }
  const untrusted = { ...(yield* certificate), authority: own.certificate }
  // Remedies and the engines' own tools are found by name.
  const clients = [locateCompanion("redis8", "redis-cli"), locate("valkey"), locate("nats")]
  const path = [
    process.env["PATH"],
    ...clients.flatMap((client) => (client === undefined ? [] : dirname(client)))
  ].join(":")
  const plans = options.engines.flatMap((engine) => plansOf(engine, options)).toSorted((a, b) => a.seed - b.seed)
  return yield* runPlans<Plan, History | null>(
    { ...options, plans },
    {
      trial: "diagnosis",
      seedProcess: new URL("seedProcess.ts", import.meta.url),
      prepare: (plan, folder) => ({
        job: { ...plan, coterie, folder, trusted, untrusted } satisfies SeedJob,
        variables: [`PATH=${path}`]
      }),
      judge: (history) => (history === null ? [] : brokenDemands(history))
    }
  )
}, Effect.scoped)
