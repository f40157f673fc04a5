/** Runs real applications on a platform with the built-in host, and says how they fared. */
import { dirname, resolve } from "node:path"

import { locate, locateCompanion, locatePython, pythonPath } from "@coterie/tools-engines"
import { Effect } from "effect"

import { runPlans, type SeedResult, type TrialOptions } from "../../harness/runPlans.ts"
import { markdownTable } from "../../harness/table.ts"
import { commandOf, installEngine, type Programs } from "../builtIn/runSeeds.ts"
import type { SeedJob } from "../builtIn/Site.ts"
import type { Installed } from "./applications.ts"
import { type History, judge, type Observation, type Plan } from "./core/judge.ts"

export interface Job extends Pick<SeedJob, "coterie" | "folder"> {
  readonly plan: Plan
  readonly installed: Installed
  readonly repository: string
}

/** Gives the results in the order of the plans. */
export const runApplications = Effect.fnUntraced(function* (options: TrialOptions<Plan, History> & Programs) {
  const coterie = yield* commandOf(options.program)
  const installed = {
    apiServer: locate("kubernetes") ?? "kube-apiserver",
    patroni: locate("patroni") ?? "patroni",
    postgresBin: dirname(locateCompanion("postgres", "pg_controldata") ?? ""),
    python: locatePython("pyrqlite") ?? "python3",
    pythonPath
  }
  const repository = resolve(import.meta.dirname, "../../../../..")
  return yield* runPlans(options, {
    trial: "applications",
    seedProcess: new URL("seedProcess.ts", import.meta.url),
    prepare: (plan, folder) => ({
      job: { plan, coterie, folder, installed, repository } satisfies Job,
      variables: [...installEngine(plan.engine, folder, options), "https_proxy=", "HTTPS_PROXY=", "http_proxy="],
      minutes: 15
    }),
    judge
  })
}, Effect.scoped)

const cellOf = ({ failedWrites, gapMs, hasLostRole, writes }: Observation): string =>
  `${(gapMs / 1000).toFixed(1)} s (${failedWrites} of ${failedWrites + writes} failed${hasLostRole ? "; lost its role" : ""})`

/** A table of the longest time without a write, and the broken promises. */
export const describeApplications = ({
  failures,
  folder,
  history,
  plan,
  seconds
}: SeedResult<Plan, History>): string => {
  const rows = [...Map.groupBy(history?.observations ?? [], ({ step }): string => step)].map(([step, all]) =>
    [step].concat(all.map(cellOf))
  )
  const verdict = failures.length === 0 ? "passed" : `FAILED; the logs are in ${folder}`
  return [
    markdownTable(["longest gap", ...plan.applications], rows),
    `${plan.engine}, seed ${plan.seed}, ${Math.round(seconds)} s: ${verdict}`,
    ...failures
  ].join("\n")
}
