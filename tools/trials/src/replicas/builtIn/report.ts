/** What the trial prints for the built-in host. */
import type { SeedResult } from "../../harness/runPlans.ts"
import { markdownTable, seconds } from "../../harness/table.ts"
import { describeVerdict, seedCells } from "../report.ts"
import type { Healing, History, Noise } from "./core/judge.ts"
import type { Plan, Step } from "./core/planSteps.ts"

type Result = SeedResult<Plan, History>

const describeStep = ({ fault, kind }: Step): string => (fault === undefined ? kind : `${kind} with a ${fault.kind}`)

const describeHealing = ({ agentsMs, effect, groupsMs, kind, node, pauseMs, portMs }: Healing): string => {
  const whole = `the groups were whole after ${seconds(groupsMs)}`
  const port = portMs === undefined ? "stayed open" : `closed after ${seconds(portMs)}`
  const pause = pauseMs === undefined ? "" : `writes paused for ${seconds(pauseMs)}, `
  return agentsMs === undefined
    ? `${kind} at ${node}: ${effect}; ${pause}its port ${port}, and ${whole}`
    : `${kind} at ${node}: ${whole}, and the agents after ${seconds(agentsMs)}`
}

const describeNoise = ({ deleted, marks, servedMs, story }: Noise): ReadonlyArray<string> => [
  `${story}: ${marks.length} marks, ${deleted.length} replicas deleted` +
    (servedMs === undefined ? "" : `; every group took a write ${seconds(servedMs)} after there was room`),
  ...marks.map(({ reason, replica }) => `  ${replica} was marked: ${reason}`)
]

const measurements = ({
  backups,
  healings,
  largeMoves,
  noises,
  restarts,
  trueStatuses
}: History): ReadonlyArray<string> => [
  ...healings.map(describeHealing),
  ...noises.flatMap(describeNoise),
  ...(backups.length === 0 ? [] : [`${backups.length} backups were read`]),
  ...(trueStatuses === 0 ? [] : [`the status was ok and true in ${trueStatuses} audits`]),
  ...restarts.map(
    ({ after, before, failures, writes }) =>
      `all agents restarted: ${before.filter((one) => after.includes(one)).length} of ${before.length} replicas ran on, and ${failures.length} of ${writes + failures.length} writes failed`
  ),
  ...largeMoves.map(
    ({ longestPauseMs, megabytes, ms, verb }) =>
      `${megabytes} MB ${verb} in ${seconds(ms)}; the longest pause of writes was ${seconds(longestPauseMs)}`
  )
]

/** The seed's verdict, plan and measurements. */
export const describeBuiltInSeed = (result: Result): string =>
  [
    describeVerdict(result, result.plan.steps.map(describeStep).join("; ")),
    ...(result.history === undefined ? [] : measurements(result.history))
  ].join("\n  ")

/** A row for each seed. */
export const builtInTable = (results: ReadonlyArray<Result>): string =>
  markdownTable(
    ["seed", "replicas", "writes", "lost", "longest pause", "requests for endpoints"],
    results.flatMap(({ history, plan }) =>
      history ? [[`${plan.engine} ${plan.seed}`, ...seedCells(history), String(history.directions.length)]] : []
    )
  )
