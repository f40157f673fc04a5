/** Formats an engine's members for the terminal. */
import type { EngineMember, ReplicaCopy, ReplicaGroup, SilenceCause } from "@coterie/election"

import type { Paint } from "../cli/print/output.ts"
import { tableLines } from "../cli/print/table.ts"
import { shortBytes, sizeOf } from "../core/shortBytes.ts"
import { replicasByMember } from "./core/survival.ts"

/** A column of the table, by its heading. One without any cell is left out. */
export type MemberColumns = Readonly<Record<string, (member: EngineMember) => string | undefined>>

/** The cases in which something responds at the member's address, but not usefully. */
const wrongAnswers: Readonly<Partial<Record<SilenceCause, string>>> = {
  otherCluster: "other cluster",
  login: "credentials rejected",
  loading: "loading"
}

const answerOf = ({ isOutOfReach, silence }: EngineMember, paint: Paint): string => {
  if (silence === undefined) return paint.good("yes")
  return isOutOfReach === true ? "not from here" : paint.bad(wrongAnswers[silence.cause] ?? "no")
}

/** One line for each member; nothing without members. `more` adds columns. */
export const describeMembers = (
  members: ReadonlyArray<EngineMember>,
  paint: Paint,
  more: MemberColumns = {}
): ReadonlyArray<string> => {
  const all: MemberColumns = {
    MEMBER: ({ name }) => name,
    ADDRESS: ({ address, name }) => (address === name ? undefined : address),
    ANSWERS: (member) => answerOf(member, paint),
    ROLE: ({ role }) => role,
    FOLLOWS: ({ replication }) => replication?.source,
    LAG: ({ replication }) => (replication?.lagBytes === undefined ? undefined : shortBytes(replication.lagBytes)),
    ...more,
    SIZE: ({ storage }) => sizeOf(storage),
    ZONE: ({ zone }) => zone,
    VERSION: ({ version }) => version
  }
  const columns = Object.entries(all).filter(([, cell]) => members.some((member) => cell(member) !== undefined))
  return members.length === 0
    ? []
    : tableLines(
        columns.map(([heading]) => paint.strong(heading)),
        members.map((member) => columns.map(([, cell]) => cell(member) ?? "-"))
      )
}

/** The state of a replica in a table. */
export const stateOf = ({ state }: Pick<ReplicaCopy, "state">): string => (state === "cutOff" ? "cut off" : state)

/** How many of the groups each member leads, and its replicas by state, such as "2 current, 1 behind". */
export const groupCounts = (groups: ReadonlyArray<ReplicaGroup>): MemberColumns => {
  const led = Map.groupBy(groups, ({ leader }) => leader)
  // A vote has no leader.
  const count = groups.filter(({ rule }) => rule !== "vote").length
  const held = replicasByMember(groups)
  return {
    LEADS: ({ name }) => (count === 0 ? undefined : `${led.get(name)?.length ?? 0} of ${count}`),
    COPIES: ({ name }) =>
      [...Map.groupBy(held.get(name) ?? [], stateOf)].map(([state, same]) => `${same.length} ${state}`).join(", ") ||
      undefined
  }
}
