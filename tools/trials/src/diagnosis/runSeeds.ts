/** Runs seeds, several at once. Each has its own namespaces for network, mounts and processes, so it reaches nothing else and leaves nothing behind. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"

import { locate, locateCompanion, requireVersions, selfSignedFor } from "@coterie/tools-engines"
import type { TlsFiles } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleAgent } from "../harness/bundleAgent.ts"
import { bundleProgram } from "../harness/bundleProgram.ts"
import { runIsolated } from "../harness/runIsolated.ts"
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

/** How a seed ended. */
export interface SeedResult {
  readonly engine: EngineName
  readonly seed: number
  readonly scene?: string | undefined
  readonly seconds: number
  /** Absent for a scene, and if the seed could not be run to its end; `broken` then says why. */
  readonly history: History | undefined
  readonly broken: ReadonlyArray<string>
  /** Holds the logs. It is kept only if something is broken. */
  readonly folder: string
}

/** What to run. */
export interface TrialOptions {
  readonly engines: ReadonlyArray<EngineName>
  readonly seeds: ReadonlyArray<number>
  readonly parallel: number
  /** The `coterie` program to judge. Default: a bundle of these sources. */
  readonly program?: string | undefined
  /** Records the scenes whose names match into a folder for each engine, and runs no seeds. */
  readonly record?: { readonly scenes: RegExp; readonly folder: string } | undefined
  readonly onResult?: (result: SeedResult) => void
}

/** The programs of the engine's versions, oldest first. NATS 2.11 is left out: it often fails to recover a stream after a kill. */
export const serversOf = (engine: EngineName): ReadonlyArray<string> =>
  (engine === "sentinel"
    ? (["redis", "redis8", "valkey"] as const)
    : ([engine === "redis" ? "redis8" : engine] as const)
  )
    .flatMap((name) => requireVersions(name, "the trial of the diagnosis"))
    .flatMap(({ program }) => program ?? [])
    .slice(engine === "nats" ? -1 : 0)

const jobsOf = (engine: EngineName, { record, seeds }: TrialOptions) => {
  const versions = serversOf(engine)
  const job = (seed: number, scene?: SeedJob["scene"]) => ({
    engine,
    seed,
    scene,
    server: versions[seed % versions.length] ?? engine
  })
  if (record === undefined) return seeds.map((seed) => job(seed))
  const to = join(record.folder, engine)
  mkdirSync(to, { recursive: true })
  return scenesOf(engines[engine]).flatMap(({ name }, index) =>
    record.scenes.test(name) ? [job(index + 1, { name, to })] : []
  )
}

/** Gives the results by seed and engine. Seeds take turns between an engine's versions. */
export const runSeeds = Effect.fnUntraced(function* (options: TrialOptions) {
  const coterie = options.program ?? (yield* bundleAgent)
  const seedProcess = yield* bundleProgram(new URL("seedProcess.ts", import.meta.url))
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
  const jobs = options.engines.flatMap((engine) => jobsOf(engine, options))
  const runJob = Effect.fnUntraced(function* ({ engine, scene, seed, server }: (typeof jobs)[number]) {
    const start = performance.now()
    const folder = mkdtempSync(join(tmpdir(), `coterie-diagnosis-${engine}-${seed}-`))
    const job: SeedJob = { engine, seed, server, coterie, folder, trusted, untrusted, scene }
    const log = yield* runIsolated(
      [`PATH=${path}`, process.execPath, seedProcess, JSON.stringify(job)],
      folder
    )
    const file = join(folder, "history.json")
    const isFinished = existsSync(file)
    const history =
      isFinished && scene === undefined ? (JSON.parse(readFileSync(file, "utf8")) as History) : undefined
    const broken = history ? brokenDemands(history) : isFinished ? [] : [`unfinished: ${log}`]
    if (broken.length === 0) rmSync(folder, { recursive: true })
    const result: SeedResult = {
      engine,
      seed,
      scene: scene?.name,
      seconds: (performance.now() - start) / 1000,
      history,
      broken,
      folder
    }
    options.onResult?.(result)
    return result
  })
  return yield* Effect.forEach(
    jobs.toSorted((a, b) => a.seed - b.seed),
    runJob,
    { concurrency: options.parallel }
  )
}, Effect.scoped)
