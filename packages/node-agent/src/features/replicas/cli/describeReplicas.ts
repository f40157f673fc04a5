/** Formats the replicas for the terminal. */
import { plural } from "@coterie/election/rules"

import type { Paint } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { shortDuration } from "../../../core/shortDuration.ts"
import { isNotable } from "../model/core/replicaHealth.ts"
import type { Overview } from "../model/responses.ts"

const none = "-"

/** A longer table is cut. `--json` has every row. */
const rowsMax = 30

/** The nodes, the groups with those that need attention first, and the moves. */
export const describeReplicas = (overview: Overview, paint: Paint): ReadonlyArray<string> => {
  const hasDisks = overview.nodes.some(({ diskUsed }) => diskUsed !== undefined)
  const nodes = overview.nodes.map(({ cpu, diskUsed, leaders, node, replicas, state, zone = none }) => [
    node,
    state === "up" ? state : paint.bad(state),
    zone,
    String(replicas),
    String(leaders),
    ...(hasDisks ? [cpu, diskUsed] : [cpu]).map(percent)
  ])
  const groups = overview.groups
    .toSorted((one, other) => Number(one.state === "ok") - Number(other.state === "ok"))
    .map(({ group, problem = "", replicas, state }) => [
      group,
      state === "ok" || state === "moving" ? state : paint.bad(state),
      replicas.map(describeReplica).join(", ") || none,
      problem
    ])
  return [
    ...tableLines(
      ["NODE", "STATE", "ZONE", "REPLICAS", "LEADERS", "CPU", ...(hasDisks ? ["DISK"] : [])].map(paint.strong),
      nodes
    ),
    "",
    ...shortTable(["GROUP", "STATE", "REPLICAS", ""], groups, paint),
    "",
    ...describeMoves(overview, paint)
  ]
}

const percent = (share: number | undefined): string => (share === undefined ? none : `${Math.round(share * 100)}%`)

const describeReplica = ({
  health,
  isUp,
  kept,
  name,
  node = name,
  role
}: Overview["groups"][number]["replicas"][number]) => {
  const isDown = !isUp && role !== "new" && kept === undefined
  const marks = [
    ...(role === "voter" ? [] : [role]),
    ...(health && isNotable(health) ? [health.state] : isDown ? ["down"] : []),
    ...(kept === undefined ? [] : ["kept"])
  ]
  return marks.length === 0 ? node : `${node} (${marks.join(", ")})`
}

export const describeMoves = ({ drops, holds, moves, planned }: Overview, paint: Paint): ReadonlyArray<string> => {
  const rows = [
    ...moves.map(({ ageMs, cause, from = none, group, step, to }) => [
      group,
      from,
      to,
      cause,
      shortDuration(ageMs),
      step
    ]),
    ...planned.map(({ cause, from = none, group, to }) => [group, from, to, cause, none, "planned"]),
    ...drops.map(({ group, node }) => [group, node, none, "surplus", none, "planned"])
  ]
  const table = shortTable(["GROUP", "FROM", "TO", "CAUSE", "AGE", "STEP"], rows, paint)
  return [...(rows.length === 0 ? ["no move is running or planned"] : table), ...holds]
}

const shortTable = (head: ReadonlyArray<string>, rows: ReadonlyArray<Array<string>>, paint: Paint) => [
  ...tableLines(head.map(paint.strong), rows.slice(0, rowsMax)),
  ...(rows.length > rowsMax ? [paint.weak(`${plural(rows.length - rowsMax, "more row")} in --json`)] : [])
]
