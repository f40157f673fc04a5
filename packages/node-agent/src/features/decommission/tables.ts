/** Decommissions and replacements as a table for `coterie sql`. */
import { askForRows } from "../../tables/askForRows.ts"
import { defineTable, type FeatureTables } from "../../tables/Table.ts"
import { DecommissionGroup } from "./api.ts"
import { Progress } from "./responses.ts"

const operations = defineTable({
  name: "operations",
  comment: "The decommission or replacement under way, and the latest finished ones",
  fields: Progress.fields,
  columns: {
    member: "The node that leaves",
    replacement: "The node that takes its place",
    state: "running, cancelling, done or cancelled",
    stepsDone: { type: "integer", comment: "Steps that are done" },
    stepsTotal: { type: "integer", comment: "All steps" },
    waitsFor: "What it is waiting for",
    etaMs: "Time left at the pace so far",
    blockers: "What forbids the next change, each with its remedy",
    changes: "The changes that the engines have accepted",
    warnings: "What the operator should know",
    followUps: "What is left for the operator to do"
  },
  read: askForRows(
    DecommissionGroup,
    (agent) => agent.decommission.decommissions(),
    (report) => ({ rows: report.operations })
  )
})

export const decommissionTables: FeatureTables = { tables: [operations] }
