/** Runs many seeds, and sums up what came of them. */
import { makeRandom } from "../Random.ts"
import { type Outcome, runSystem, type SystemRun } from "./run.ts"
import type { WorkloadName } from "./workloads/workloads.ts"

/** Which runs. */
export interface Search extends Pick<SystemRun, "mistake"> {
  readonly workloads: ReadonlyArray<WorkloadName>
  readonly firstSeed: number
  /** Seeds for each workload. */
  readonly runs: number
  /** Real time for all workloads together, of which each gets an equal share. */
  readonly seconds: number
  /** Short runs only: with a stop at this step, or one run for each step until the service is up. */
  readonly stopAt?: number | "each" | undefined
  readonly trace?: ((line: string) => void) | undefined
}

/** The sum of one workload's runs. They end with the first that fails. */
export interface SearchRow {
  readonly workload: WorkloadName
  readonly firstSeed: number
  lastSeed: number
  runs: number
  simulatedHours: number
  failure?: SystemRun & Pick<Outcome, "violations">
}

/** Searches one workload after the other. */
export async function* searchSystem(search: Search): AsyncGenerator<SearchRow> {
  for (const workload of search.workloads) yield await searchWorkload(workload, search)
}

const searchWorkload = async (workload: WorkloadName, search: Search): Promise<SearchRow> => {
  const { firstSeed, mistake, runs, seconds, trace, workloads } = search
  const endMillis = performance.now() + (1000 * seconds) / workloads.length
  const row: SearchRow = { workload, firstSeed, lastSeed: firstSeed, runs: 0, simulatedHours: 0 }
  /** True if the search of this seed goes on. */
  const attempt = async (seed: number, stopAt?: number): Promise<boolean> => {
    const { isPastStart, simulatedMillis, violations } = await runSystem({ workload, seed, stopAt, mistake }, trace)
    row.lastSeed = seed
    row.runs++
    row.simulatedHours += simulatedMillis / 3_600_000
    if (violations.length > 0) row.failure = { workload, seed, stopAt, mistake, violations }
    return !isPastStart && goesOn()
  }
  const goesOn = (): boolean => row.failure === undefined && performance.now() < endMillis
  for (let seed = firstSeed; seed < firstSeed + runs && (seed === firstSeed || goesOn()); seed++) {
    if (search.stopAt === "each") for (let step = 1; await attempt(seed, step);) step++
    else await attempt(seed, search.stopAt ?? stopOf(seed))
  }
  return row
}

/** Every third seed is a short run. Its step lies between 1 and 2,000, and early steps are the likeliest. */
const stopOf = (seed: number): number | undefined =>
  seed % 3 === 0 ? Math.floor(2000 ** makeRandom(~seed).next()) : undefined

/** What the failed run broke, and the command that repeats it; undefined if none failed. */
export const replay = ({ failure }: Pick<SearchRow, "failure">): string | undefined => {
  if (failure === undefined) return undefined
  const { mistake, seed, stopAt, violations, workload } = failure
  const stop = stopAt === undefined ? "" : ` --stop-at ${stopAt}`
  const planted = mistake === undefined ? "" : ` --mistake ${mistake}`
  return [
    ...violations.slice(0, 3).map(({ at, detail, rule }) => `${rule} at ${(at / 1000).toFixed(3)} s: ${detail}`),
    `npm run sim -- system --workload ${workload} --seed ${seed}${stop}${planted} --runs 1 --trace`
  ].join("\n")
}
