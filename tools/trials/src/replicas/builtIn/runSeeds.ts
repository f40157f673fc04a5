/** Runs plans with `coterie` itself and its built-in host. */
import { execFileSync } from "node:child_process"
import { mkdirSync, symlinkSync } from "node:fs"
import { join, resolve } from "node:path"

import { engines, locate, locateOther } from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"

import { tempDirectory } from "../../harness/directories.ts"
import { runPlans, type TrialOptions } from "../../harness/runPlans.ts"
import { oneThread } from "../runSeeds.ts"
import { type History, judge } from "./core/judge.ts"
import type { Plan } from "./core/planSteps.ts"
import { thawDisks } from "./DataDisk.ts"
import type { SeedJob } from "./Site.ts"

/** Which programs run. */
export interface Programs {
  /** The path of an executable or a bundle, or "sources". Default: an executable that is built for this run. */
  readonly program?: string | undefined
  /** The oldest supported etcd runs instead of the newest. */
  readonly isOldest?: boolean | undefined
}

const nodeAgent = resolve(import.meta.dirname, "../../../../../packages/node-agent")

export const commandOf = Effect.fnUntraced(function* (
  program: string | undefined
): Effect.fn.Return<SeedJob["coterie"], never, Scope.Scope> {
  if (program === "sources") return [process.execPath, "--conditions=@coterie/source", join(nodeAgent, "src/bin.ts")]
  if (program?.endsWith(".js") === true) return [process.execPath, resolve(program)]
  if (program !== undefined) return [resolve(program)]
  const folder = yield* tempDirectory("executable")
  execFileSync(process.execPath, [join(nodeAgent, "buildExecutable.ts"), folder], { stdio: "pipe" })
  return [join(folder, "coterie")]
})

/** Returns the environment in which the machines find the engine's programs. */
export const installEngine = (
  engine: Plan["engine"],
  folder: string,
  { isOldest }: Programs
): ReadonlyArray<string> => {
  const bin = join(folder, "bin")
  mkdirSync(bin)
  const server = (isOldest === true ? undefined : locateOther(engine)) ?? locate(engine)
  symlinkSync(server ?? "missing", join(bin, engines[engine].binary))
  // etcd 3.4 restores with etcdctl, and later versions with etcdutl.
  for (const tool of ["etcdctl", "etcdutl"] as const) symlinkSync(locate(tool) ?? "missing", join(bin, tool))
  // The machines have no file of CAs.
  return [oneThread, "NODE_EXTRA_CA_CERTS=", `PATH=${bin}:${process.env["PATH"]}`]
}

/** Gives the results in the order of the plans. */
export const runBuiltInSeeds = Effect.fnUntraced(function* (options: TrialOptions<Plan, History> & Programs) {
  const coterie = yield* commandOf(options.program)
  const folders: Array<string> = []
  yield* Effect.addFinalizer(() => Effect.sync(() => folders.forEach(thawDisks)))
  return yield* runPlans(options, {
    trial: "replicas",
    seedProcess: new URL("seedProcess.ts", import.meta.url),
    prepare: (plan, folder) => {
      folders.push(folder)
      return {
        job: { plan, coterie, folder } satisfies SeedJob,
        variables: installEngine(plan.engine, folder, options),
        minutes: 15 + plan.megabytes / 50 + (plan.noiseMinutes ?? 0)
      }
    },
    judge
  })
}, Effect.scoped)
