/** What the trial prints. */
import { existsSync } from "node:fs"

import { markdownTable } from "../harness/table.ts"
import { isRefusal, type Outcome } from "./core/brokenDemands.ts"
import type { Plan } from "./core/planSeed.ts"
import { hasPassed, type SeedResult } from "./runSeeds.ts"

/** Without tables, the order of turns and progress. */
const linesOf = (text: string): ReadonlyArray<string> =>
  text
    .split("\n")
    .map((line) => line.replace(/^coterie: +/, ""))
    .filter((line) => !/\S {2,}\S|^ *\d+\. |^\[\d|^ +running |^$/.test(line))
    .map((line) => line.replace(/^!? *(not ok to stop \S+(: |$))?/, "").trim())

const indented = (lines: ReadonlyArray<string>) => lines.map((line) => `    ${line}`)

const flagsOf = ({ engine, isThrottled, seed, settings, steps }: Plan): string =>
  `--engine ${engine} --seed ${seed} --with ${settings.join() || "stock"} --steps ${steps.join()}${isThrottled === true ? " --throttle" : ""}`

/** Several commands are often refused for one reason, which is printed once. */
const describeFailures = (outcomes: ReadonlyArray<Outcome>): ReadonlyArray<string> => {
  const printed = new Set<string>()
  return outcomes.flatMap((outcome) => {
    const { code, command, isInterrupted, lost, said, unserved } = outcome
    if (code === 0 || (isInterrupted === true && (lost ?? unserved) === undefined)) return []
    const lines = linesOf(`${said}\n${lost ?? ""}`).filter((line) => !printed.has(line) && Boolean(printed.add(line)))
    return [`  ${isRefusal(outcome) ? "refused" : "ended"} with ${code}: ${command}`, ...indented(lines)]
  })
}

/** The verdict, each refusal with its reason, and how to repeat a failure. */
export const describeSeed = (result: SeedResult): string => {
  const { broken, folder, leftBehind, outcomes, plan, reduced, seconds, unfinished, writes } = result
  const verdict = hasPassed(result) ? "ok" : "FAILED"
  const counts = `${outcomes.length} commands, ${writes} writes, ${Math.round(seconds)} s`
  return [
    `${plan.engine} ${plan.seed} (${plan.settings.join(", ") || "stock"}): ${verdict}; ${counts}`,
    ...describeFailures(outcomes),
    ...broken.map(({ command, demand, detail }) => `  BROKEN ${demand}: ${command}: ${detail}`),
    ...(leftBehind === undefined ? [] : [`  ended early, because a failure left this: ${leftBehind}`]),
    ...(unfinished === undefined ? [] : [`  UNFINISHED: ${unfinished}`]),
    ...(reduced === undefined ? [] : [`  settings that matter: ${reduced.settings.join(", ") || "none"}`]),
    ...(hasPassed(result) ? [] : [`  repeat: npm run trial:deployments -- ${flagsOf(reduced ?? plan)}`]),
    ...(existsSync(folder) ? [`  logs: ${folder}`] : [])
  ].join("\n")
}

/** One row for each engine. */
export const tableOf = (results: ReadonlyArray<SeedResult>): string =>
  markdownTable(
    ["engine", "seeds", "failed", "commands", "refused", "acknowledged writes"],
    Array.from(
      Map.groupBy(results, ({ plan }) => plan.engine),
      ([engine, seeds]) => {
        const outcomes = seeds.flatMap((seed) => seed.outcomes)
        const failed = seeds.filter((seed) => !hasPassed(seed))
        const writes = seeds.reduce((sum, seed) => sum + seed.writes, 0)
        return [engine, seeds.length, failed.length, outcomes.length, outcomes.filter(isRefusal).length, writes]
      }
    )
  )
