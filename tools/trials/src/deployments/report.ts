/** What the trial prints. */
import { existsSync } from "node:fs"

import { markdownTable } from "../harness/table.ts"
import { isRefusal, type Outcome } from "./core/brokenDemands.ts"
import type { Plan } from "./core/planSeed.ts"
import { hasPassed, type SeedResult } from "./runSeeds.ts"

/** Leaves out tables, the order of turns and progress, and shortens the rest in the middle. */
const oneLine = (text: string): string => {
  const lines = text.split("\n").filter((line) => !/\S {2,}\S|^\d+\. |^\[\d|^ +running /.test(line))
  const line = lines.join("\n").replaceAll(/\s*\n\s*/g, " | ")
  return line.length > 800 ? `${line.slice(0, 400)} … ${line.slice(-400)}` : line
}

const flagsOf = ({ engine, seed, settings, steps }: Plan): string =>
  `--engine ${engine} --seed ${seed} --with ${settings.join() || "stock"} --steps ${steps.join()}`

const describeOutcome = (outcome: Outcome): ReadonlyArray<string> => {
  const { code, command, isInterrupted, said } = outcome
  if (code === 0 || isInterrupted === true) return []
  return [`  ${isRefusal(outcome) ? "refused" : "ended"} with ${code}: ${command}: ${oneLine(said)}`]
}

/** The verdict, each refusal with its reason, and how to repeat a failure. */
export const describeSeed = (result: SeedResult): string => {
  const { broken, folder, leftBehind, outcomes, plan, reduced, seconds, unfinished, writes } = result
  const verdict = hasPassed(result) ? "ok" : "FAILED"
  const counts = `${outcomes.length} commands, ${writes} writes, ${Math.round(seconds)} s`
  return [
    `${plan.engine} ${plan.seed} (${plan.settings.join(", ") || "stock"}): ${verdict}; ${counts}`,
    ...outcomes.flatMap(describeOutcome),
    ...broken.map(({ command, demand, detail }) => `  BROKEN ${demand}: ${command}: ${oneLine(detail)}`),
    ...(leftBehind === undefined
      ? []
      : [`  ended early, because a failure left this: ${oneLine(leftBehind)}`]),
    ...(unfinished === undefined ? [] : [`  UNFINISHED: ${oneLine(unfinished)}`]),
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
        return [
          engine,
          seeds.length,
          failed.length,
          outcomes.length,
          outcomes.filter(isRefusal).length,
          writes
        ].map(String)
      }
    )
  )
