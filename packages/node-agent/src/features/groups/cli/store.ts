/** `coterie engine` lists the engine's replicas, and `coterie history` its earlier leaders. Both work at any node. */
import { Effect, Option } from "effect"

import { ask, noteIfUnknown, orCheck } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { problemLines } from "../../../cli/print/describeProblems.ts"
import { note, type Paint, printReport } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { groupPhrase } from "../../../core/groupPhrase.ts"
import { sentencesOf } from "../../../core/sentencesOf.ts"
import { sizeOf } from "../../../core/shortBytes.ts"
import { shortDuration, shortMillis } from "../../../core/shortDuration.ts"
import { describeMembers, type MemberColumns } from "../../../engines/describeMembers.ts"
import type { StoreField } from "../../../engines/EngineKind.ts"
import type { Engines } from "../../../engines/Engines.ts"
import { LeaderApi } from "../../../runtime/election/api.ts"
import { GroupsApi, loadStoreFields, storeApi } from "../api.ts"
import { explainCause } from "../core/leaderChanges.ts"
import { HistoryReport, type StoreReplica, type StoreReport } from "../responses.ts"

/**
 * Prints every replica of every group, or what the engine shows in their place. Fails with exit code 3 when nothing
 * answers.
 */
export const showStore = Effect.fnUntraced(function* (kinds: Engines["Service"]) {
  const { fields, schema } = yield* Effect.promise(() => loadStoreFields(kinds))
  const report = yield* ask(storeApi(schema), (agent) => agent.state.store()).pipe(orCheck)
  yield* printReport(schema, report, (paint) => describeStore(report, fields, paint))
  if (report.groups.length === 0 && report.members?.every(({ silence }) => silence !== undefined) === true)
    return yield* new CliFailure({ code: exitCode.unreachable, detail: "no member of the engine answers" })
})

const describeStore = (report: StoreReport, fields: ReadonlyArray<StoreField>, paint: Paint): ReadonlyArray<string> => {
  const { findings = [], groups, members = [] } = report
  const own = fields.flatMap((field) => {
    const value: unknown = Reflect.get(report, field.name)
    return value === undefined ? [] : field.lines(value, paint, findings)
  })
  const replicas = groups.length === 0 ? [] : describeReplicas(groups, members, paint)
  if (own.length > 0) return replicas.length === 0 ? own : [...replicas, "", ...own]
  return [
    ...(groups.length === 0 ? describeMembers(members, paint, roleColumn(report)) : replicas),
    ...problemLines(sentencesOf(findings).problems, paint, findings)
  ]
}

const roleColumn = ({ replication = [] }: StoreReport): MemberColumns => ({
  ROLE: ({ name, role }) =>
    replication
      .filter(({ primary, replicas }) => primary === name || replicas.includes(name))
      .map(({ group, primary }) => `${primary === name ? "primary" : "replica"} of ${group}`)
      .join(", ") || role
})

/** Prints every change of leaders. */
export const showHistory = Effect.fnUntraced(function* (wanted: {
  readonly group: Option.Option<string>
  readonly limit: number
}) {
  const query = { limit: wanted.limit, ...(Option.isSome(wanted.group) ? { group: wanted.group.value } : {}) }
  const report = yield* ask(GroupsApi, (agent) => agent.state.history({ query }))
  yield* printReport(HistoryReport, report, (paint) => describeHistory(report, paint))
  if (report.changes.length > 0) return
  if (Option.isNone(wanted.group)) return yield* note("no leader changes are recorded")
  const group = wanted.group.value
  // The history outlives its groups, so an unknown name is no failure.
  if (!(yield* noteIfUnknown(LeaderApi, (agent) => agent.state.leader({ query: { group } }))))
    yield* note(`no leader changes are recorded for ${groupPhrase(group)}`)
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

/**
 * One line for each replica. The column BEHIND is there if an agent tracks the age of its replica, and SIZE if each
 * member holds one group.
 */
const describeReplicas = (
  groups: StoreReport["groups"],
  members: NonNullable<StoreReport["members"]>,
  paint: Paint
): ReadonlyArray<string> => {
  const hasAges = groups.some(({ replicas }) => replicas.some(({ stalenessMs }) => stalenessMs !== undefined))
  const behind = hasAges ? ["BEHIND"] : []
  const sizes = new Map(members.map((member) => [member.name, sizeOf(member.storage)]))
  const size = groups.length === 1 && members.some(({ storage }) => storage !== undefined) ? ["SIZE"] : []
  return tableLines(
    ["GROUP", "REPLICA", "ROLE", "ANSWERS", "POSITION", "LAG", ...behind, "WRITE", "VERSION", "AGENT", ...size].map(
      paint.strong
    ),
    groups.flatMap(({ group, replicas }) =>
      replicas.map((replica, index) => [
        index === 0 ? group : "",
        ...replicaRow(replica, hasAges, paint),
        ...size.map(() => sizes.get(replica.id) ?? none)
      ])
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
