/** Round trips and placement decisions as tables for `coterie sql`. */
import { Schema } from "effect"

import { askForRows } from "../../tables/askForRows.ts"
import { defineTable, type FeatureTables } from "../../tables/Table.ts"
import { describeAction } from "../groups/cli/describeAction.ts"
import { DecisionsApi, LocalityGroup } from "./api.ts"
import { ReportedDecision, RttLink, RttReport } from "./responses.ts"

const { replicas } = RttReport.fields.places.value.fields

const roundTrips = defineTable({
  name: "round_trips",
  comment: "Round trips between the places of replicas",
  fields: { ...RttLink.fields, sourceReplicas: replicas, targetReplicas: replicas },
  columns: {
    from: { name: "source", comment: "The address that measured" },
    to: { name: "target", comment: "The address that was measured" },
    sourceReplicas: "The replicas at the source",
    targetReplicas: "The replicas at the target",
    p50Ms: { name: "p50_ms", comment: "The median" },
    p90Ms: { name: "p90_ms", comment: "The 90th percentile" },
    loss: "The share of lost probes, 0 to 1",
    ageMs: "Time since the newest measurement",
    unusable: "Whether it is too old or has too few rounds for a decision",
    asymmetric: { name: "contradictory", comment: "Whether the two ends contradict each other" },
    estimated: "Whether it is estimated from other links"
  },
  read: askForRows(
    LocalityGroup,
    (agent) => agent.locality.rtt(),
    ({ links, places }) => {
      const replicasAt = new Map(places.map((found) => [found.place, found.replicas]))
      return {
        rows: links.map((link) => ({
          ...link,
          sourceReplicas: replicasAt.get(link.from),
          targetReplicas: replicasAt.get(link.to)
        }))
      }
    }
  )
})

const decisions = defineTable({
  name: "decisions",
  comment: "The agents' latest decisions about where leaders sit, 1,000 at most; for those of operators see overrides",
  fields: { ...ReportedDecision.fields, verdict: Schema.String, description: Schema.String },
  columns: {
    at: { type: "timestamptz", comment: "When it was made" },
    group: { name: "group_id", comment: "The group" },
    node: "The agent that made it",
    leader: "Who led then",
    term: { type: "bigint", comment: "The leader's term" },
    mode: "advise or act",
    policy: "The policy that decided",
    verdict: "transfer, or the reason to stay, such as gainTooSmall",
    description: "The decision in words",
    action: "The decision with all its figures",
    scores: "Expected ms of a write under each voter"
  },
  read: askForRows(
    DecisionsApi,
    (agent) => agent.state.decisions({ query: { limit: 1000 } }),
    (report) => ({
      rows: report.decisions.map((decision) => ({
        ...decision,
        verdict: decision.action._tag === "Stay" ? decision.action.reason._tag : "transfer",
        description: describeAction(decision.action)
      })),
      warnings: report.missing === undefined ? [] : [report.missing]
    })
  )
})

export const localityTables: FeatureTables = { tables: [roundTrips, decisions] }
