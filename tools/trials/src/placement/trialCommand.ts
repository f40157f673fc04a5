/** The command line of every trial: which scenarios, how they are reported, and the exit code. */
import { parseArgs } from "node:util"

import { Effect } from "effect"

import { chosenBy, orUsage, requireNamespaces } from "../harness/commandLine.ts"
import { idOf } from "../harness/placements.ts"
import { markdownTable } from "../harness/table.ts"
import { wholeNumber } from "../harness/wholeNumber.ts"
import { brokenPromises } from "./brokenPromises.ts"
import { runTrial } from "./runTrial.ts"
import { scenarios } from "./scenarios.ts"
import type { TrialEngine } from "./TrialEngine.ts"
import type { TrialReport } from "./TrialReport.ts"

/** The agents' `locality`, with the product's default timing. */
const byDefault = { mode: "act" }
/** With `--quick`: waits so short that a wrong second handover shows within a minute. */
export const quick = { mode: "act", interval: "5s", persistence: "20s", settle: "20s", cooldown: "30s" }

/** A report with the promises that it breaks. */
type Result = TrialReport & { readonly broken: ReadonlyArray<string> }

/**
 * Runs the scenarios that the command line names on an engine; the exit code is 1 when a promise is broken or a trial
 * cannot be run.
 */
export const trialCommand = async (engine: TrialEngine): Promise<void> => {
  const usage = `usage: npm run trial:${engine.name} -- [--scenario NAME]... [--all] [--quick] [--json] [--before SECONDS] [--after SECONDS]`
  const { chosen, json, locality, times } = orUsage(() => readCommand(engine), usage)
  console.error(`locality: ${JSON.stringify(locality)}`)
  const results: Array<Result> = []
  for (const scenario of chosen) {
    const options = { ...times, locality: { ...locality, ...scenario.locality } }
    const exit = await Effect.runPromiseExit(
      runTrial(engine, scenario, options, (line) => Effect.sync(() => console.error(line)))
    )
    if (exit._tag === "Failure") {
      fail(`${scenario.name}: ${String(exit.cause)}`)
      continue
    }
    const broken = brokenPromises(exit.value, scenario.expect, engine.allowedRequests)
    results.push({ ...exit.value, broken })
    for (const line of broken) fail(`${scenario.name}: BROKEN: ${line}`)
  }
  console.log(json ? JSON.stringify(results, null, 2) : describe(results))
}

const fail = (line: string): void => {
  console.error(line)
  process.exitCode = 1
}

/** Without a choice, only the first scenario runs. Those with many groups need an engine that has them. */
const readCommand = ({ groupsMax }: TrialEngine) => {
  const { values } = parseArgs({
    options: {
      scenario: { type: "string", multiple: true, default: ["far-leader"] },
      all: { type: "boolean", default: false },
      json: { type: "boolean", default: false },
      quick: { type: "boolean", default: false },
      before: { type: "string", default: "15" },
      after: { type: "string", default: "60" }
    }
  })
  requireNamespaces()
  const possible = scenarios.filter(({ groups }) => groups <= groupsMax)
  return {
    chosen: chosenBy("scenario", values.all ? [] : values.scenario, possible, ({ name }) => name),
    json: values.json,
    locality: values.quick ? quick : byDefault,
    times: { beforeSeconds: wholeNumber("before", values.before), afterSeconds: wholeNumber("after", values.after) }
  }
}

const millis = (value: number): string => `${value.toFixed(value < 100 ? 1 : 0)} ms`

const fromTo = (before: number, after: number): string => `${millis(before)} to ${millis(after)}`

const row = (result: Result): ReadonlyArray<string> => {
  const { after, before } = result
  return [
    result.scenario,
    result.leaders.map(idOf).join(", "),
    fromTo(before.writes.p50Millis, after.writes.p50Millis),
    fromTo(before.writes.p95Millis, after.writes.p95Millis),
    fromTo(before.reads.p50Millis, after.reads.p50Millis),
    String(result.handOvers.length),
    `${result.secondsToPlace.toFixed(1)} s`,
    millis(result.longestWriteGapMillis),
    millis(result.slowestWriteMillis),
    String(result.failedWrites),
    result.broken.length === 0 ? "held" : `${result.broken.length} broken`
  ]
}

const header = [
  "scenario",
  "led by",
  "write p50",
  "write p95",
  "read p50",
  "handovers",
  "placed after",
  "longest write gap",
  "slowest write",
  "failed writes",
  "promises"
]

const describe = (results: ReadonlyArray<Result>): string =>
  [
    markdownTable(header, results.map(row)),
    "",
    ...results.flatMap((result) => [
      `${result.scenario}: terms passed ${result.termsPassed}, elections by the engine ${result.ownElections}`,
      `  handovers ${JSON.stringify(result.handOvers)}`,
      `  requests ${JSON.stringify(result.engineRequests)}`,
      `  decisions ${JSON.stringify(result.decisions)}`
    ])
  ].join("\n")
