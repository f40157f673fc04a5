/** What the trial prints. */
import type { SeedResult } from "../harness/runPlans.ts"
import { markdownTable, seconds } from "../harness/table.ts"
import { type History, necessaryMoves, pausesOf } from "./core/brokenPromises.ts"
import type { Plan, Round } from "./core/planSeed.ts"

const describeRound = ({ change, faults }: Round): string => {
  const named = faults.map((fault) => `${fault.kind} of ${"node" in fault ? fault.node : "the coordinator"}`)
  return `${change.kind} of ${change.node} with ${named.join(" and ")}`
}

const describePlan = ({ accidents, engine, isCareless, rounds }: Plan): string =>
  [
    ...(isCareless && engine === "rqlite" ? ["careless hosts"] : []),
    ...accidents.map(({ kind }) => kind),
    ...rounds.map(describeRound)
  ].join("; ")

/** The seed's verdict, and what it did. A failure also says where the logs are. */
export const describeVerdict = (
  { failures, folder, plan, seconds: took }: SeedResult<Pick<Plan, "engine" | "seed">, unknown>,
  story: string
): string =>
  [
    `${plan.engine} ${plan.seed}: ${failures.length === 0 ? "passed" : "FAILED"} in ${Math.round(took)} s: ${story}`,
    ...failures.map((failure) => `  ${failure}`),
    ...(failures.length === 0 ? [] : [`  see ${folder}/timeline.log`])
  ].join("\n")

/** The seed's verdict and plan. */
export const describeSeed = (result: SeedResult<Plan, History>): string =>
  describeVerdict(result, describePlan(result.plan))

const joinCells = ({ join }: History): ReadonlyArray<string> =>
  join === undefined
    ? ["", "", "", "", ""]
    : [
        seconds(join.firstMoveMs),
        seconds(join.settledMs),
        join.counts.join("/"),
        `${join.moves} (${necessaryMoves(join)} needed)`,
        seconds(join.longestPauseMs)
      ]

/** Moves, acknowledged writes, lost writes and the longest pause. */
export const seedCells = ({ groups, moves, outages }: History): ReadonlyArray<string> => [
  String(moves),
  String(groups.reduce((sum, { acknowledgedMs }) => sum + acknowledgedMs.length - 1, 0)),
  String(groups.reduce((sum, { lost }) => sum + lost, 0)),
  seconds(groups.flatMap((group) => pausesOf(group, outages)).reduce((most, { ms }) => Math.max(most, ms), 0))
]

/** Two tables: the join of the fifth node, and the whole seed. */
export const tablesOf = (results: ReadonlyArray<SeedResult<Plan, History>>): string => {
  const table = (header: ReadonlyArray<string>, cells: typeof joinCells) =>
    markdownTable(
      header,
      results.flatMap(({ history, plan }) => (history ? [[`${plan.engine} ${plan.seed}`, ...cells(history)]] : []))
    )
  return [
    table(["fifth node", "first move", "at rest", "replicas", "moves", "longest pause"], joinCells),
    table(["whole seed", "moves", "writes", "lost", "longest pause"], seedCells)
  ].join("\n\n")
}
