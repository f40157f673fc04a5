/** What the trial prints. */
import { markdownTable } from "../harness/table.ts"
import { scoresOf } from "./core/score.ts"
import type { Result } from "./runSeeds.ts"

/** A line for the seed, and one for each demand that it broke. */
export const describeSeed = ({ failures, folder, history, plan, seconds }: Result): string => {
  const { engine, scene, seed } = plan
  const faults = (history ? scoresOf(history) : []).map(
    ({ byCoterie, byOwnTools, fault }) =>
      `${fault} (check ${byCoterie ? "names" : "misses"} it, own tools ${byOwnTools ? "name" : "miss"} it)`
  )
  const head = `${engine} ${scene?.name ?? `seed ${seed}`} ${failures.length === 0 ? "passed" : "FAILED"} in ${seconds.toFixed(0)} s: ${faults.join(" + ")}`
  return [head, ...failures, ...(failures.length === 0 ? [] : [`logs: ${folder}`])].join("\n  ")
}

/** A row for each engine, and their sum. */
export const tableOf = (results: ReadonlyArray<Result>): string =>
  markdownTable(
    [
      "engine",
      "seeds passed",
      "faults",
      "`check` names",
      "own tools name",
      "own tools complain",
      "commands run",
      "stops: yes",
      "stops: no"
    ],
    [...Map.groupBy(results, ({ plan }) => plan.engine), ["all", results] as const].map(([engine, seeds]) => {
      const histories = seeds.flatMap(({ history }) => history ?? [])
      const scores = histories.flatMap(scoresOf)
      const stops = histories.flatMap((history) => history.stops)
      const counted = [
        scores,
        scores.filter(({ byCoterie }) => byCoterie),
        scores.filter(({ byOwnTools }) => byOwnTools),
        histories.flatMap(({ complaints, faults }) => (complaints.length === 0 ? [] : faults)),
        histories.flatMap(({ remedies }) => remedies),
        stops.filter(({ answer }) => answer?.isOk === true),
        stops.filter(({ answer }) => answer?.isOk === false)
      ]
      const passed = `${seeds.filter(({ failures }) => failures.length === 0).length} of ${seeds.length}`
      return [engine, passed].concat(counted.map(({ length }) => String(length)))
    })
  )
