/** Reads the command line of `npm run sim -- locality` and prints its table. */
import { parseArgs } from "node:util"

import { whole } from "../flags.ts"
import { runPlacement } from "./run.ts"

/** How the command is called. */
export const usage = "usage: npm run sim -- locality [--runs N] [--seed S] [--nodes N] [--json]"

/** What the command is to do. */
export interface LocalityCommand {
  readonly runs: number
  readonly firstSeed: number
  /** Default 3 and 5. */
  readonly nodes: number | undefined
  readonly json: boolean
}

/** The command, or a sentence on what is wrong with it. */
export const readCommand = (args: ReadonlyArray<string>): LocalityCommand | string => {
  try {
    const { positionals, values } = parseArgs({ args: [...args], allowPositionals: true, options: flags })
    if (positionals.join(" ") !== "locality") return `expected the command "locality"`
    return {
      json: values.json,
      runs: whole("runs", values.runs, { minimum: 1, maximum: 1_000_000 }),
      firstSeed: whole("seed", values.seed, { minimum: 0, maximum: 2 ** 31 }),
      nodes: values.nodes === undefined ? undefined : whole("nodes", values.nodes, { minimum: 2, maximum: 26 })
    }
  } catch (cause) {
    return cause instanceof Error ? cause.message : String(cause)
  }
}

const flags = {
  runs: { type: "string", default: "20" },
  seed: { type: "string", default: "1" },
  nodes: { type: "string" },
  json: { type: "boolean", default: false }
} as const

/** Runs of one size under faults. */
export interface LocalityRow {
  readonly nodes: number
  readonly runs: number
  /** Of all runs. */
  readonly handOvers: number
  /**
   * Runs in which the group had been moved as often as it may be in a day, so that it stayed where the last fault left
   * it.
   */
  readonly frozen: number
  /** Mean cost of a write above the optimum in all other runs, an hour after the last fault, in ms. */
  readonly regretMillis: number
  readonly failure: { readonly seed: number; readonly reason: string } | undefined
}

/** A row for each size. */
export function* localityReport({ firstSeed, nodes, runs }: LocalityCommand): Generator<LocalityRow> {
  for (const size of nodes === undefined ? [3, 5] : [nodes]) {
    let handOvers = 0
    let frozen = 0
    let regretMillis = 0
    let failure: LocalityRow["failure"]
    for (let seed = firstSeed; seed < firstSeed + runs; seed++) {
      const measure = runPlacement({ nodes: size, seed })
      handOvers += measure.handOvers
      if (measure.isFrozen) frozen += 1
      else regretMillis += measure.regretMillis
      if (measure.broken !== undefined) failure ??= { seed, reason: measure.broken }
    }
    yield { nodes: size, runs, handOvers, frozen, regretMillis: regretMillis / (runs - frozen), failure }
  }
}

const header = ["| nodes | runs | handovers | frozen | above the optimum |", "| --- | --- | --- | --- | --- |"]

/** The table of all rows, in Markdown. */
export const table = (rows: ReadonlyArray<LocalityRow>): string =>
  [
    ...header,
    ...rows.map(
      ({ frozen, handOvers, nodes, regretMillis, runs }) =>
        `| ${nodes} | ${runs} | ${handOvers} | ${frozen} | ${Number.isNaN(regretMillis) ? "-" : `${regretMillis.toFixed(1)} ms`} |`
    )
  ].join("\n")

/** How to see a failed run again. */
export const replay = ({ failure, nodes }: LocalityRow): string | undefined =>
  failure &&
  `FAILED: ${failure.reason}; replay with: npm run sim -- locality --nodes ${nodes} --runs 1 --seed ${failure.seed}`
