/** Reads the command line of `npm run sim -- calls`, runs the seeds, and prints their sum. */
import { parseArgs } from "node:util"

import { Record } from "effect"

import { oneOf, whole } from "../flags.ts"
import { drawScenario } from "./drawScenario.ts"
import { runCalls, type RunOptions } from "./run.ts"
import { services } from "./services.ts"

const apis = Record.keys(services)

/** How the command is called. */
export const usage = `usage: npm run sim -- calls [--runs N] [--seed S] [--api ${apis.join("|")}] [--skew SECONDS] [--json]`

/** Which runs. */
export interface CallsRuns extends RunOptions {
  readonly runs: number
  readonly firstSeed: number
}

/** The command, or a sentence on what is wrong with it. */
export const readCommand = (args: ReadonlyArray<string>): (CallsRuns & { readonly json: boolean }) | string => {
  try {
    const { values } = parseArgs({ args: args.slice(1), options: flags })
    return {
      json: values.json,
      api: oneOf("api", apis, values.api),
      skewMillis: 1000 * whole("skew", values.skew, { minimum: 0, maximum: 86_400 }),
      runs: whole("runs", values.runs, { minimum: 1, maximum: 100_000 }),
      firstSeed: whole("seed", values.seed, { minimum: 0, maximum: 2 ** 31 })
    }
  } catch (cause) {
    return cause instanceof Error ? cause.message : String(cause)
  }
}

const flags = {
  runs: { type: "string", default: "60" },
  seed: { type: "string", default: "1" },
  api: { type: "string", default: "kinds" },
  skew: { type: "string", default: "0" },
  json: { type: "boolean", default: false }
} as const

/** A tree that takes this long, although its handlers are quick, has waited for a move. */
const stalledMillis = 2000

/** The sum of the runs. A run fails if a call failed. */
export const callsReport = async ({ firstSeed, runs, ...options }: CallsRuns) => {
  const sum = { runs, trees: 0, failed: 0, quickTrees: 0, stalled: 0, stalledAtMailboxes: 0, longestMillis: 0 }
  let firstFailure: { readonly seed: number; readonly message: string } | undefined
  for (let seed = firstSeed; seed < firstSeed + runs; seed++) {
    const scenario = drawScenario(seed)
    const { failures, millis } = await runCalls(scenario, options)
    sum.trees += millis.length
    sum.failed += failures.length
    if (failures[0] !== undefined) firstFailure ??= { seed, message: failures[0] }
    if (scenario.hasSlowHandlers) continue
    sum.quickTrees += millis.length
    const stalled = millis.filter((one) => one >= stalledMillis).length
    sum.stalled += stalled
    if (scenario.hasMailboxes) sum.stalledAtMailboxes += stalled
    sum.longestMillis = Math.max(sum.longestMillis, ...millis)
  }
  return { ...options, ...sum, firstFailure }
}

type Row = Awaited<ReturnType<typeof callsReport>>

/** The rows in Markdown. */
export const table = (rows: ReadonlyArray<Row>): string =>
  [
    "| API | skew | runs | trees | failed | trees with quick handlers | of those, over 2 s | of those, in runs with mailboxes | longest |",
    "| --- | --- | --- | --- | --- | --- | --- | --- | --- |",
    ...rows.map(
      ({ api, failed, longestMillis, quickTrees, runs, skewMillis, stalled, stalledAtMailboxes, trees }) =>
        `| ${[api, `${skewMillis / 1000} s`, runs, trees, failed, quickTrees, stalled, stalledAtMailboxes, `${Math.round(longestMillis)} ms`].join(" | ")} |`
    )
  ].join("\n")

/** The first failure and the command that repeats its run, if any. */
export const replay = ({ api, firstFailure, skewMillis }: Row): string | undefined =>
  firstFailure &&
  `${firstFailure.message}\nnpm run sim -- calls --runs 1 --seed ${firstFailure.seed} --api ${api} --skew ${skewMillis / 1000}`
