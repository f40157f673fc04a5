/** The runtime's tables for `coterie sql`. */
import { Finding } from "@coterie/election"
import { Schema, Struct } from "effect"

import { AgentEvent, type EventKind, eventSchema } from "../../runtime/events/AgentEvent.ts"
import { eventsApi } from "../../runtime/events/api.ts"
import { eventCells } from "../../runtime/events/describeEvent.ts"
import { statusApi, yieldingFields } from "../../runtime/status/api.ts"
import { StatusReport } from "../../runtime/status/responses.ts"
import { askForRows } from "../../tables/askForRows.ts"
import { defineTable, type FeatureTables } from "../../tables/Table.ts"

const events = (kinds: ReadonlyArray<EventKind>) =>
  defineTable({
    name: "events",
    comment: "The latest events at the agent that answers, 10,000 at most",
    fields: {
      ...AgentEvent.cases.notice.fields,
      description: Schema.String,
      data: Schema.Json,
      kind: Schema.String
    },
    columns: {
      id: "Rises from event to event",
      at: { type: "timestamptz", comment: "When it happened, by the agent's clock" },
      kind: "member, leader, notice, or a feature's own kind",
      notice: "Which notice, such as Decision or PeerRefused",
      member: "The other node that it concerns",
      description: "What happened, in words",
      data: "The whole event"
    },
    read: askForRows(
      eventsApi(eventSchema(kinds)),
      (agent) => agent.events.recentEvents({ query: { limit: 10_000 } }),
      (report) => ({
        rows: report.events.map((event) => ({
          ...event,
          kind: event._tag,
          description: eventCells(kinds, event).join(" "),
          data: { ...event }
        }))
      })
    )
  })

const problems = defineTable({
  name: "problems",
  comment: "What coterie status reports",
  fields: { severity: Schema.String, description: StatusReport.fields.problems.value },
  columns: {
    severity: "problem, or note for what is worth knowing though nothing is wrong",
    description: "What is wrong, and the remedy"
  },
  // The diagnosis of the engine comes from the agents' observations.
  cachedMillis: 3000,
  read: askForRows(
    statusApi(StatusReport.mapFields(Struct.omit(yieldingFields))),
    (agent) => agent.state.status(),
    ({ notes = [], problems }) => ({
      rows: [
        ...problems.map((description) => ({ severity: "problem", description })),
        ...notes.map((description) => ({ severity: "note", description }))
      ]
    })
  )
})

const findings = defineTable({
  name: "findings",
  comment: "What is wrong with the engine or the agents, or worth knowing; the worst first",
  fields: Finding.fields,
  columns: {
    level: "outage, problem or note",
    code: "Its kind, as the manual lists it",
    members: "The members of the engine that it is about",
    cause: "Why a member is not responding",
    summary: "What is wrong",
    remedy: "What to do, if the cause is known",
    command: "A shell command that fixes it"
  },
  cachedMillis: 3000,
  read: askForRows(
    statusApi(StatusReport.mapFields(Struct.omit(["unchecked", "featureLines"]))),
    (agent) => agent.state.status(),
    (status) => ({ rows: status.findings ?? [] })
  )
})

/** `events`, with these kinds of the features, `problems` and `findings`. */
export const runtimeTables = (kinds: ReadonlyArray<EventKind>): FeatureTables => ({
  tables: [events(kinds), problems, findings]
})
