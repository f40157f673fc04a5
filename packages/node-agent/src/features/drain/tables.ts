/** What operators decided, as tables for `coterie sql`. */
import { Schema } from "effect"

import { askForRows } from "../../tables/askForRows.ts"
import { defineTable, type FeatureTables } from "../../tables/Table.ts"
import { OverridesApi } from "./api.ts"
import { groupOfPin, type Pin, slotOfPin } from "./core/pins.ts"
import { OverridesReport, VersionsReport } from "./responses.ts"

const fromOverrides = <Row>(rowsOf: (report: OverridesReport) => ReadonlyArray<Row>) => {
  const rows = (report: OverridesReport) => ({ rows: rowsOf(report) })
  return {
    read: askForRows(OverridesApi, (agent) => agent.steering.steering(), rows),
    readLocal: askForRows(OverridesApi, (agent) => agent.steering.localCopy(), rows)
  }
}

const pinRow = (pin: Pin) => {
  const { node, shard, space } = pin
  const group = groupOfPin(pin)
  if (group !== undefined) return { action: "pin", node, kind: "group", space: group }
  // The pin of a slot has its server's id after the address.
  return slotOfPin(pin) === undefined
    ? { action: "pin", node, kind: "shard", space, shard }
    : { action: "pin", node: node.replace(/#.*/, ""), kind: "slot", shard }
}

const { pausedUntil, pins, record } = OverridesReport.fields

const overrides = defineTable({
  name: "overrides",
  comment: "What operators decided and have not taken back: drains, pins and the pause",
  fields: { ...pins.value.fields, action: Schema.String, kind: Schema.String, pausedUntil },
  columns: {
    action: "drain, pin or pause",
    node: "The drained node, or the pin's target: for a group replicas.id, for a slot servers.address, else members.id",
    kind: "What is pinned: group, shard or slot",
    space: { name: "name", comment: "The pinned group, or the name of the shards" },
    shard: { name: "number", type: "integer", comment: "The pinned shard or slot" },
    pausedUntil: { name: "until", type: "timestamptz", comment: "When the pause ends" }
  },
  ...fromOverrides((report) => [
    ...report.drained.map((node) => ({ action: "drain", node })),
    ...report.pins.map(pinRow),
    ...(report.pausedUntil === undefined ? [] : [{ action: "pause", pausedUntil: report.pausedUntil }])
  ])
})

const overrideHistory = defineTable({
  name: "override_history",
  comment: "The latest 20 decisions of operators",
  fields: record.value.fields,
  columns: {
    at: { type: "timestamptz", comment: "When the leader stored it" },
    action: "drain, undrain, pin, unpin, pause, resume, or drainServers when the agents update a drain",
    node: "The drained node, or the pin's target",
    who: "Who decided it",
    reason: "The reason that was given",
    decision: "All of it in words"
  },
  ...fromOverrides((report) => report.record)
})

const overrideVersions = defineTable({
  name: "override_versions",
  comment: "The version of operators' decisions at each agent; also SHOW SCHEMA VERSION",
  fields: { ...VersionsReport.fields.agents.value.fields, latest: Schema.Natural, behind: Schema.Boolean },
  columns: {
    node: "The agent",
    version: "The version of its copy",
    latest: "The newest version",
    behind: "Whether its copy is older than that",
    detail: "Why its version is not known"
  },
  read: askForRows(
    OverridesApi,
    (agent) => agent.steering.versions(),
    ({ agents, version: latest }) => ({
      rows: agents.map((agent) => ({
        ...agent,
        latest,
        behind: agent.version === undefined ? undefined : agent.version < latest
      }))
    })
  )
})

export const drainTables: FeatureTables = { tables: [overrides, overrideHistory, overrideVersions] }
