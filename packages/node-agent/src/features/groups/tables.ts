/** Offers the engine's groups as tables for `coterie sql`. */
import { EngineMember, MemberSilence } from "@coterie/election"

import type { Engines } from "../../engines/Engines.ts"
import { askForRows } from "../../tables/askForRows.ts"
import { defineTable, type FeatureTables } from "../../tables/Table.ts"
import { GroupsApi, storeApi } from "./api.ts"
import { LeaderCause } from "./history/LeaderChange.ts"
import { HistoryReport, StoreReplica, StoreReport } from "./responses.ts"

/** An agent keeps its observation, those of the others, and their combination for 1 s each. */
const cachedMillis = 3000

const fromGroups = <Row>(rowsOf: (group: StoreReport["groups"][number]) => ReadonlyArray<Row>) => ({
  cachedMillis,
  read: askForRows(
    storeApi(StoreReport),
    (agent) => agent.state.store(),
    (report) => ({ rows: report.groups.flatMap(rowsOf) })
  )
})

const groupFields = StoreReport.fields.groups.value.fields

const groups = defineTable({
  name: "groups",
  comment: "The consensus groups of the engine, combined from all agents' observations",
  fields: groupFields,
  columns: {
    group: { name: "id", comment: "The group's id" },
    leader: "The replica that leads",
    term: { type: "bigint", comment: "The leader's term" },
    alive: { type: "integer", comment: "Voters that answer" },
    needed: { type: "integer", comment: "Voters that a quorum needs" }
  },
  ...fromGroups((group) => [group])
})

const replicas = defineTable({
  name: "replicas",
  comment: "Every replica of every group",
  fields: { ...StoreReplica.fields, group: groupFields.group },
  columns: {
    group: { name: "group_id", comment: "Its group" },
    id: "The replica's id in the engine",
    role: "leader, voter or nonVoter",
    address: "Its replication address",
    answers: "Whether it answers; NULL if that is not known",
    draining: "Whether its node is draining",
    agents: "The live agents beside it",
    position: { type: "bigint", comment: "The last log entry that it has applied" },
    lag: { type: "bigint", comment: "Log entries behind the leader" },
    writeMs: "Expected time of a write with this replica as leader",
    version: "The engine's version",
    detail: "Why it does not answer"
  },
  ...fromGroups(({ group, replicas }) =>
    replicas.map((replica) => ({ ...replica, group, draining: replica.draining ?? false }))
  )
})

const history = defineTable({
  name: "history",
  comment: "The latest changes of leaders, 1,000 at most",
  fields: { ...HistoryReport.fields.changes.value.fields, ...LeaderCause.fields },
  columns: {
    at: { type: "timestamptz", comment: "When the change was seen" },
    group: { name: "group_id", comment: "The group; NULL for the agents' own leader" },
    from: { name: "old_leader", comment: "Who led before" },
    to: { name: "new_leader", comment: "Who led afterwards" },
    term: { type: "bigint", comment: "The new leader's term" },
    kind: {
      name: "cause",
      comment: "operator, locality, drain or pin; NULL if the leader was lost or resigned"
    },
    who: "With the cause operator, who asked; for a drain or a pin see override_history",
    reason: "The reason that was given"
  },
  read: askForRows(
    GroupsApi,
    (agent) => agent.state.history({ query: { limit: 1000 } }),
    ({ changes }) => ({ rows: changes.map((change) => ({ ...change, ...change.cause })) })
  )
})

const engineMembers = defineTable({
  name: "engine_members",
  comment: "The members of the engine",
  fields: { ...EngineMember.fields, ...MemberSilence.fields },
  columns: {
    name: "Its name in the engine",
    address: "Where clients reach it",
    zone: "Its zone",
    version: "Its version",
    cause: "Why it is not responding; NULL while it responds",
    detail: "The same, in the words of the network or the engine"
  },
  cachedMillis,
  read: askForRows(
    storeApi(StoreReport),
    (agent) => agent.state.store(),
    ({ members = [] }) => ({ rows: members.map((member) => Object.assign({}, member, member.silence)) })
  )
})

/** `groups`, `replicas`, `history` and `engine_members` */
export const groupsTables = (kinds: Engines["Service"]): FeatureTables => ({
  tables: [groups, replicas, history, engineMembers],
  ranges: fromGroups(({ group, leader }) => [{ kind: "group", name: group, owner: leader }]),
  routing: () => ({
    cachedMillis,
    read: askForRows(
      GroupsApi,
      (agent) => agent.state.groups(),
      (report) => ({
        rows:
          kinds[report.engine ?? ""]?.isUnsharded === true
            ? report.groups.map(({ group, leader }) => ({ kind: "group", name: group, owner: leader }))
            : []
      })
    )
  })
})
