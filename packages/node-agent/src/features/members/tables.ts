/** The table of members for `coterie sql`. */
import { askForRows } from "../../tables/askForRows.ts"
import { defineTable, type FeatureTables } from "../../tables/Table.ts"
import { MemberListApi } from "./api.ts"
import { MemberReport } from "./responses.ts"

const members = defineTable({
  name: "members",
  comment: "Every member, as the agent that answers sees it",
  fields: MemberReport.fields,
  columns: {
    id: "The node's id",
    state: "alive, suspect, dead or left",
    sinceMs: "How long it has been in that state",
    leader: "Whether it leads the agents",
    draining: "Whether it says that it is draining",
    self: "Whether it is the agent that answers",
    zone: "Its zone",
    address: "Where its peers reach it",
    version: "The release of its agent",
    reach: "reachable or unreachable: whether it answers this agent's calls",
    rttMs: "With SWIM, the least of the latest round trips to it",
    reason: "Why it is in that state",
    tags: "Its tags"
  },
  read: askForRows(
    MemberListApi,
    (agent) => agent.state.members(),
    (report) => ({
      rows: report.members.map((member) => ({ ...member, draining: member.draining ?? false }))
    })
  )
})

export const membersTables: FeatureTables = { tables: [members] }
