/** Plans for slots or shards as lines for people. */
import { plural } from "@coterie/election/rules"

import { noteLines } from "../../../cli/print/describeProblems.ts"
import type { Paint } from "../../../cli/print/output.ts"
import { toGo } from "../../../cli/print/progressLine.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { shortenSlots } from "../core/shortenSlots.ts"
import type { BalanceReport, BalanceRunReport } from "../responses.ts"

/** How full the busiest node is, the moves, and what no move can fix. */
export const describeBalance = (
  {
    balance,
    drains = [],
    hot,
    moves,
    notes = [],
    obstacle,
    stranded = 0,
    unit
  }: Pick<BalanceReport, "balance" | "drains" | "hot" | "moves" | "notes" | "obstacle" | "stranded" | "unit">,
  paint: Paint
): ReadonlyArray<string> => [
  // The figures leave out the nodes that must be emptied, and mislead if those stay full.
  ...(stranded > 0 && moves.length === 0 ? [] : loadLines(balance, paint)),
  ...(moves.length === 0
    ? [unit === undefined ? "the plan moves no slot" : `no ${unit} ${stranded > 0 ? "can" : "needs to"} move`]
    : tableLines(
        ["FROM", "TO", unit === "shard" ? "SHARDS" : "SLOTS", "WHICH"].map(paint.strong),
        moves.map(({ count, from, slots, to }) => [from, to, String(count), shortenSlots(slots)])
      )),
  ...drains.map(({ etaMs, node, slots }) =>
    unit === "shard"
      ? `${node} is drained and must be emptied of ${plural(slots, unit)}${moves.length === 0 ? "" : "; the figures are for the other nodes"}`
      : `${node} is drained: ${slots} slots are still there${toGo(etaMs)}`
  ),
  ...hot.map((sentence) => `${paint.bad("!")} ${sentence}`),
  ...(obstacle === undefined ? [] : [`${paint.bad("!")} ${unit ?? "slot"}s cannot be moved now: ${obstacle}`]),
  ...noteLines(notes, paint)
]

const loadLines = (balance: BalanceReport["balance"], paint: Paint): ReadonlyArray<string> => [
  ...tableLines(
    ["LOAD", "BUSIEST NODE", "AFTER", "BEST POSSIBLE"].map(paint.strong),
    balance.map(({ after, before, bound, load }) => [load, ...[before, after, bound].map(ofFairShare)])
  ),
  "100 % is a node's fair share",
  ""
]

/** 1 is exactly fair. */
const ofFairShare = (ratio: number): string => `${Math.round(ratio * 100)} %`

/** What became of a run. */
export const describeRun = ({ moved, slots, state, unit }: BalanceRunReport): string =>
  `${moved} of ${slots} ${unit ?? "slot"}s moved${state === "stopped" ? "; stopped" : ""}`

const barWidth = 30

/** One line that shows how far a run is. */
export const describeProgress = (run: BalanceRunReport): string => {
  const done = run.slots === 0 ? barWidth : Math.floor((barWidth * run.moved) / run.slots)
  const waiting = run.waitingFor === undefined ? "" : `; waiting: ${run.waitingFor}`
  return `[${"#".repeat(done)}${"-".repeat(barWidth - done)}] ${describeRun(run)}${toGo(run.etaMs)}${waiting}`
}
