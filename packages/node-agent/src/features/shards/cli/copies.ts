/** What `coterie shards` and `coterie shard` show of the copies of shards that have state. */
import type { ShardPlace, ShardProcess, ShardSpace } from "@coterie/rebalancer"

import type { Paint } from "../../../cli/print/output.ts"
import { tableLines } from "../../../cli/print/table.ts"
import { shortDuration } from "../../../core/shortDuration.ts"

/** The end of the line about all shards of a name. */
export const summarizeCopies = ({ copies }: ShardSpace, paint: Paint): string => {
  if (copies === undefined) return ""
  const { standbys, warmingUp, withoutWarmStandby } = copies
  const exposed =
    withoutWarmStandby === 0 ? "all have a warm standby" : paint.bad(`${withoutWarmStandby} without a warm standby`)
  return `${standbys === 0 ? "" : `, ${exposed}`}${warmingUp === 0 ? "" : `, ${warmingUp} warming up for a move`}`
}

/** The headings of the columns about copies in the table of processes; none for shards without state. */
export const copyHeadings = ({ copies }: ShardSpace): ReadonlyArray<string> =>
  copies === undefined ? [] : ["ZONE", "COPIES", "OLDEST"]

/** The cells of one process under those headings. */
export const copyCells = (
  kind: ShardSpace,
  { copies, zone = "-" }: typeof ShardProcess.Type,
  paint: Paint
): ReadonlyArray<string> => {
  if (kind.copies === undefined) return []
  const counts = (["warm", "behind", "loading", "waiting", "failing"] as const).flatMap((state) => {
    const count = copies?.[state] ?? 0
    return count === 0 ? [] : paintState(state, `${count} ${state}`, paint)
  })
  return [zone, counts.join(", ") || "-", ageOf(copies?.oldestAgeMs)]
}

const paintState = (state: string, text: string, paint: Paint): string =>
  state === "failing" || state === "behind" ? paint.bad(text) : text

const ageOf = (ageMs: number | undefined): string => (ageMs === undefined ? "-" : shortDuration(ageMs))

/** The moves that wait for a copy, and the copies that fail; each table after an empty line. */
export const describeWaits = ({ copies }: ShardSpace, paint: Paint): ReadonlyArray<string> => {
  if (copies === undefined) return []
  const { errors, moves, warmingUp } = copies
  const table = (headings: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<string>>) =>
    rows.length === 0 ? [] : ["", ...tableLines(headings.map(paint.strong), rows)]
  return [
    ...table(
      ["MOVING", "FROM", "TO", "COPY", "WAITED", "WHY"],
      moves.map(({ from, isDrain, shard, state, to, waitedMs }) => [
        String(shard),
        from,
        to,
        paintState(state, state, paint),
        shortDuration(waitedMs),
        isDrain ? "drain" : "placement"
      ])
    ),
    ...(warmingUp > moves.length ? [`and ${warmingUp - moves.length} more`] : []),
    ...table(
      ["FAILING COPY", "PROCESS", "LAST ERROR"],
      errors.map(({ lastError, node, shard }) => [paint.bad(String(shard)), node, lastError])
    )
  ]
}

/** The copies beside the owner's in one cell, such as "b warm, c loading". */
export const otherCopies = ({ copies = [] }: ShardPlace, paint: Paint): string =>
  copies
    .filter(({ role }) => role !== "owner")
    .map(({ node, state }) => paintState(state, `${node} ${state}`, paint))
    .join(", ") || "-"

/** A table of the copies of one shard, after an empty line. */
export const describeCopies = ({ copies = [] }: ShardPlace, paint: Paint): ReadonlyArray<string> =>
  copies.length === 0
    ? []
    : [
        "",
        ...tableLines(
          ["COPY", "ZONE", "ROLE", "STATE", "AGE"].map(paint.strong),
          copies.map(({ ageMs, node, role, state, zone = "-" }) => [
            node,
            zone,
            role,
            paintState(state, state, paint),
            ageOf(ageMs)
          ])
        )
      ]
