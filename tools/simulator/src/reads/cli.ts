/** Reads the command line of `npm run sim -- reads`, runs the seeds, and prints their sum. */
import { parseArgs } from "node:util"

import { oneOf, whole } from "../flags.ts"
import { type Rule, rules } from "./Reader.ts"
import { runReads } from "./run.ts"

/** The rules that can be left out. */
export const ruleNames = Object.keys(rules) as ReadonlyArray<Rule>

/** How the command is called. */
export const usage = `usage: npm run sim -- reads [--runs N] [--seed S] [--without RULE] [--json]
rules that can be left out, to see what they are for:
${ruleNames.map((name) => `  ${name.padEnd(12)} ${rules[name]}`).join("\n")}`

/** Which runs. */
export interface ReadsRuns {
  readonly runs: number
  readonly firstSeed: number
  readonly without?: Rule | undefined
}

/** The command, or a sentence on what is wrong with it. */
export const readCommand = (args: ReadonlyArray<string>): (ReadsRuns & { readonly json: boolean }) | string => {
  try {
    const { values } = parseArgs({ args: args.slice(1), options: flags })
    return {
      json: values.json,
      runs: whole("runs", values.runs, { minimum: 1, maximum: 10_000_000 }),
      firstSeed: whole("seed", values.seed, { minimum: 0, maximum: 2 ** 31 }),
      without: values.without === undefined ? undefined : oneOf("without", ruleNames, values.without)
    }
  } catch (cause) {
    return cause instanceof Error ? cause.message : String(cause)
  }
}

const flags = {
  runs: { type: "string", default: "10000" },
  seed: { type: "string", default: "1" },
  without: { type: "string" },
  json: { type: "boolean", default: false }
} as const

/** The sum of the runs. A run fails if a read was too old, or if the replica never served again. */
export const readsReport = ({ firstSeed, runs, without }: ReadsRuns) => {
  const outcomes = Array.from({ length: runs }, (_, index) => runReads(firstSeed + index, without))
  const sum = (field: "asked" | "served" | "cached" | "tooOld") =>
    outcomes.reduce((total, outcome) => total + outcome[field], 0)
  const failedSeeds = outcomes.flatMap(({ hasRecovered, tooOld }, index) =>
    tooOld > 0 || !hasRecovered ? [firstSeed + index] : []
  )
  return {
    without,
    runs,
    failures: failedSeeds.length,
    firstFailedSeed: failedSeeds[0],
    asked: sum("asked"),
    served: sum("served"),
    cached: sum("cached"),
    tooOld: sum("tooOld"),
    worstShare: outcomes.reduce((worst, { worstShare }) => Math.max(worst, worstShare), 0)
  }
}

type Row = ReturnType<typeof readsReport>

/** The rows in Markdown. */
export const table = (rows: ReadonlyArray<Row>): string =>
  [
    "| without | runs | failed | reads | by the replica | by the cache | too old | oldest, of its bound |",
    "| --- | --- | --- | --- | --- | --- | --- | --- |",
    ...rows.map(
      ({ asked, cached, failures, runs, served, tooOld, without = "-", worstShare }) =>
        `| ${[without, runs, failures, asked, served, cached, tooOld, `${(100 * worstShare).toFixed(1)} %`].join(" | ")} |`
    )
  ].join("\n")

/** The command that repeats the first run that failed, if any. */
export const replay = ({ firstFailedSeed, without }: Row): string | undefined =>
  firstFailedSeed === undefined
    ? undefined
    : `npm run sim -- reads --runs 1 --seed ${firstFailedSeed}${without === undefined ? "" : ` --without ${without}`}`
