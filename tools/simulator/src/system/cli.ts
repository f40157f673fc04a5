/** Reads the command line of `npm run sim -- system`, and prints the sum of the runs. */
import { randomInt } from "node:crypto"
import { parseArgs } from "node:util"

import { oneOf, whole } from "../flags.ts"
import { mistakeNames, workloadOf } from "./mistakes.ts"
import type { Search, SearchRow } from "./search.ts"
import { workloadNames } from "./workloads/workloads.ts"

/** How the command is called. */
export const usage = `usage: npm run sim -- system [--workload ${workloadNames.join("|")}] [--seconds N | --runs N] [--seed S] [--stop-at STEP|each] [--mistake NAME] [--trace] [--json]
Runs the real code under faults. Without --seed the seeds are fresh, and without --runs it takes 60 seconds.
--stop-at makes short runs without faults, in which one process is told to stop after that many steps.
--mistake plants one in the product, and runs the workload that should then fail: ${mistakeNames.join(", ")}.`

const flags = {
  workload: { type: "string" },
  seconds: { type: "string" },
  runs: { type: "string" },
  seed: { type: "string" },
  "stop-at": { type: "string" },
  mistake: { type: "string" },
  trace: { type: "boolean", default: false },
  json: { type: "boolean", default: false }
} as const

const positive = (flag: string, text: string | undefined): number | undefined =>
  text === undefined ? undefined : whole(flag, text, { minimum: 1, maximum: 2 ** 31 })

/** The command, or a sentence on what is wrong with it. */
export const readCommand = (args: ReadonlyArray<string>): (Search & { readonly json: boolean }) | string => {
  try {
    const { values } = parseArgs({ args: args.slice(1), options: flags })
    const runs = positive("runs", values.runs)
    const mistake = values.mistake === undefined ? undefined : oneOf("mistake", mistakeNames, values.mistake)
    const names = mistake === undefined ? workloadNames : ([workloadOf(mistake)] as const)
    return {
      workloads: values.workload === undefined ? names : [oneOf("workload", names, values.workload)],
      mistake,
      firstSeed: positive("seed", values.seed) ?? randomInt(1, 2 ** 30),
      runs: runs ?? Infinity,
      seconds: positive("seconds", values.seconds) ?? (runs === undefined ? 60 : Infinity),
      stopAt: values["stop-at"] === "each" ? "each" : positive("stop-at", values["stop-at"]),
      trace: values.trace ? console.log : undefined,
      json: values.json
    }
  } catch (cause) {
    return cause instanceof Error ? cause.message : String(cause)
  }
}

/** The rows in Markdown. */
export const table = (rows: ReadonlyArray<SearchRow>): string =>
  [
    "| workload | seeds | runs | simulated hours | broken promise |",
    "| --- | --- | --- | --- | --- |",
    ...rows.map(
      ({ failure, firstSeed, lastSeed, runs, simulatedHours, workload }) =>
        `| ${workload} | ${firstSeed} to ${lastSeed} | ${runs} | ${simulatedHours.toFixed(2)} | ${failure?.violations[0]?.rule ?? "none"} |`
    )
  ].join("\n")
