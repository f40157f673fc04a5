/** The command line of `trial:valkey`. */
import { parseArgs } from "node:util"

import { CommandError } from "../harness/CommandError.ts"
import { seedsOf } from "../harness/seedsOf.ts"
import { wholeNumber } from "../harness/wholeNumber.ts"
import { type Scenario, scenarios } from "./scenarios.ts"
import type { Server } from "./Server.ts"

/** What to run, on which server. */
export interface TrialCommand {
  readonly server: Server
  readonly json: boolean
  readonly trial:
    | { readonly _tag: "Balance"; readonly scenarios: ReadonlyArray<Scenario> }
    | { readonly _tag: "Chaos"; readonly seeds: ReadonlyArray<number>; readonly jobs: number }
}

/** Reads the arguments; throws a sentence on what is wrong with them. */
export const readTrialCommand = (args: ReadonlyArray<string>): TrialCommand => {
  const { values } = parseArgs({
    args: [...args],
    options: {
      server: { type: "string", default: "valkey" },
      scenario: { type: "string", multiple: true },
      seed: { type: "string" },
      jobs: { type: "string", default: "1" },
      json: { type: "boolean", default: false }
    }
  })
  const { json, scenario: names = scenarios.map(({ name }) => name), seed, server } = values
  if (server !== "valkey" && server !== "redis") throw new CommandError(`--server is valkey or redis, not "${server}"`)
  if (names.includes("chaos")) {
    if (names.length > 1) throw new CommandError("the scenario chaos runs alone; leave the others out")
    return {
      server,
      json,
      trial: {
        _tag: "Chaos",
        seeds: seedsOf(seed ?? "1"),
        jobs: Math.max(1, wholeNumber("jobs", values.jobs))
      }
    }
  }
  if (seed !== undefined) throw new CommandError("--seed needs --scenario chaos")
  const known = scenarios.map(({ name }) => name)
  const unknown = names.find((name) => !known.includes(name))
  if (unknown !== undefined)
    throw new CommandError(`no scenario "${unknown}"; there are ${[...known, "chaos"].join("; ")}`)
  return {
    server,
    json,
    trial: { _tag: "Balance", scenarios: scenarios.filter(({ name }) => names.includes(name)) }
  }
}
