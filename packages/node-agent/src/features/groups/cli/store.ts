/** `coterie store` and `coterie history`: the whole engine, and who led before, from any node. */
import { Effect, Option } from "effect"

import { ask } from "../../../cli/client/askAgent.ts"
import { note, type Paint, printReport } from "../../../cli/print/output.ts"
import { shortDuration, shortMillis, tableLines } from "../../../cli/print/table.ts"
import { GroupsApi } from "../api.ts"
import { explainCause } from "../core/leaderChanges.ts"
import { HistoryReport, type StoreReplica, StoreReport } from "../responses.ts"

/** Prints every replica of every group. */
export const showStore = Effect.gen(function* () {
  const report = yield* ask(GroupsApi, (agent) => agent.state.store())
  yield* printReport(StoreReport, report, (paint) => describeReplicas(report.groups, paint))
})

/** Prints every change of leaders. */
export const showHistory = Effect.fnUntraced(function* (wanted: {
  readonly group: Option.Option<string>
  readonly limit: number
}) {
  const query = { limit: wanted.limit, ...(Option.isSome(wanted.group) ? { group: wanted.group.value } : {}) }
  const report = yield* ask(GroupsApi, (agent) => agent.state.history({ query }))
  yield* printReport(HistoryReport, report, (paint) => describeHistory(report, paint))
  if (report.changes.length === 0)
    yield* note(
      Option.isSome(wanted.group)
        ? `no leader changes are recorded for group ${wanted.group.value}; coterie groups lists the groups`
        : "no leader changes are recorded"
    )
})

const none = "-"

/** One line for each change, newest last. */
export const describeHistory = ({ changes }: HistoryReport, paint: Paint): ReadonlyArray<string> =>
  tableLines(
    ["AT", "GROUP", "LEADER", "BEFORE", "TERM", "WHY"].map(paint.strong),
    changes.map((change) => [
      change.at,
      change.group ?? "(agents)",
      change.to,
      change.from ?? none,
      change.term === undefined ? none : String(change.term),
      explainCause(change)
    ])
  )

/** One line for each replica. The column BEHIND is there if an agent tracks the age of its replica. */
export const describeReplicas = (groups: StoreReport["groups"], paint: Paint): ReadonlyArray<string> => {
  const hasAges = groups.some(({ replicas }) => replicas.some(({ stalenessMs }) => stalenessMs !== undefined))
  const behind = hasAges ? ["BEHIND"] : []
  return tableLines(
    ["GROUP", "REPLICA", "ROLE", "ANSWERS", "POSITION", "LAG", ...behind, "WRITE", "VERSION", "AGENT"].map(
      paint.strong
    ),
    groups.flatMap(({ group, replicas }) =>
      replicas.map((replica, index) => [index === 0 ? group : "", ...replicaRow(replica, hasAges, paint)])
    )
  )
}

const roles = { leader: "leader", voter: "voter", nonVoter: "no vote" } as const

const replicaRow = (
  { agents, answers, draining, id, lag, position, role, stalenessMs, version, writeMs }: StoreReplica,
  hasAges: boolean,
  paint: Paint
): ReadonlyArray<string> => [
  id,
  draining === true ? `${roles[role]}, draining` : roles[role],
  answers === undefined ? "?" : answers ? paint.good("yes") : paint.bad("no"),
  position === undefined ? none : String(position),
  lag === undefined ? none : String(lag),
  ...(hasAges ? [stalenessMs === undefined ? "?" : shortDuration(stalenessMs)] : []),
  writeMs === undefined ? none : shortMillis(writeMs),
  version ?? none,
  agents.length === 0 ? none : agents.join(",")
]
