/** Reads the command line of `npm run sim -- shards` and prints its table. */
import { parseArgs } from "node:util"

import { oneOf, whole } from "../flags.ts"
import { ruleNames, rules } from "./brokenRules.ts"
import type { ShardReportOptions, ShardRow } from "./report.ts"
import { scenarios } from "./scenarios.ts"

const names = scenarios.map(({ name }) => name)

/** How the command is called. */
export const usage = `usage: npm run sim -- shards [--runs N] [--seed S] [--scenario NAME|all] [--nodes N] [--without RULE] [--trace] [--json]
scenarios: ${names.map((name) => `"${name}"`).join(", ")}; default "chaos with copies"
rules that can be left out, to see what they are for:
${ruleNames.map((name) => `  ${name.padEnd(12)} ${rules[name]}`).join("\n")}`

/** What the command is to do. */
export interface ShardCommand extends ShardReportOptions {
  readonly json: boolean
  /** Whether to print everything that happens in one run. */
  readonly trace: boolean
}

/** The command, or a sentence on what is wrong with it. */
export const readCommand = (args: ReadonlyArray<string>): ShardCommand | string => {
  try {
    const { positionals, values } = parseArgs({ args: [...args], allowPositionals: true, options: flags })
    if (positionals.join(" ") !== "shards") return `expected the command "shards"`
    const scenario = oneOf("scenario", [...names, "all"], values.scenario)
    const runs = whole("runs", values.runs, { minimum: 1, maximum: 10_000_000 })
    if (values.trace && (runs !== 1 || scenario === "all")) return "--trace is for --runs 1 of one scenario"
    return {
      json: values.json,
      trace: values.trace,
      runs,
      firstSeed: whole("seed", values.seed, { minimum: 0, maximum: 2 ** 31 }),
      nodes: values.nodes === undefined ? undefined : whole("nodes", values.nodes, { minimum: 3, maximum: 5 }),
      scenarios: scenarios.filter(({ name }) => scenario === "all" || name === scenario),
      broken: values.without === undefined ? undefined : oneOf("without", ruleNames, values.without)
    }
  } catch (cause) {
    return cause instanceof Error ? cause.message : String(cause)
  }
}

const flags = {
  runs: { type: "string", default: "100" },
  seed: { type: "string", default: "1" },
  scenario: { type: "string", default: "chaos with copies" },
  nodes: { type: "string" },
  without: { type: "string" },
  trace: { type: "boolean", default: false },
  json: { type: "boolean", default: false }
} as const

const header = [
  "| scenario | runs | violations | starts per run | leases that ran out | longest without an owner |",
  "| --- | --- | --- | --- | --- | --- |"
]

/** The table of all rows, in Markdown. */
export const table = (rows: ReadonlyArray<ShardRow>): string => [...header, ...rows.map(line)].join("\n")

const line = (row: ShardRow): string =>
  `| ${[
    row.scenario.padEnd(20),
    row.runs,
    row.failures,
    row.starts.toFixed(1),
    row.ranOut.toFixed(1),
    `${(row.unownedMillisMax / 1000).toFixed(1)} s`
  ].join(" | ")} |`

/** How to see a failed run again, step by step. */
export const replay = ({ broken, failure, nodes, scenario }: ShardRow): string | undefined =>
  failure === undefined
    ? undefined
    : `FAILED: ${failure.reason}; replay with: npm run sim -- shards --scenario "${scenario}"${
        nodes === undefined ? "" : ` --nodes ${nodes}`
      }${broken === undefined ? "" : ` --without ${broken}`} --runs 1 --seed ${failure.seed} --trace`
