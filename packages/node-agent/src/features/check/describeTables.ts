/**
 * The tables of `coterie check`. Who answers, who leads and who keeps up come from the reading that the findings are
 * made of.
 */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { plural } from "@coterie/election/rules"

import type { Paint } from "../../cli/print/output.ts"
import { tableLines } from "../../cli/print/table.ts"
import { shortMillis } from "../../core/shortDuration.ts"
import type { CheckedGroup } from "../../direct/survey/CheckedGroup.ts"
import { lacksLeader, replicasByMember } from "../../engines/core/survival.ts"
import { describeMembers, groupCounts, type MemberColumns, stateOf } from "../../engines/describeMembers.ts"

/** NATS may have thousands, and one server that is down affects them all. */
const groupsShown = 5

/**
 * The members. With several groups, a second table has those with a problem, or with `isVerbose` all. `measured` adds
 * times and lags.
 */
export const describeTables = (
  { groups, members }: EngineReading,
  measured: ReadonlyArray<CheckedGroup>,
  paint: Paint,
  isVerbose: boolean
): ReadonlyArray<string> => {
  const replicas = new Map(measured.flatMap((group) => group.replicas.map((one) => [one.id, one] as const)))
  const fromHere: MemberColumns = {
    "FROM HERE": ({ name }) => {
      const millis = replicas.get(name)?.fromHereMs
      return millis === undefined ? undefined : shortMillis(millis)
    }
  }
  const [only, ...others] = groups
  const hasRoles = members.some(({ role }) => role !== undefined)
  if (only === undefined || others.length > 0 || hasRoles)
    return [
      ...describeMembers(members, paint, {
        ...(hasRoles ? stateColumn(groups) : groupCounts(groups)),
        ...fromHere
      }),
      ...groupTable(isVerbose ? groups : groups.filter(hasProblem), paint, isVerbose ? Infinity : groupsShown)
    ]
  return describeMembers(members, paint, {
    ...partIn(only, (name) => (measured.length === 1 ? replicas.get(name)?.lag : undefined)),
    ...fromHere,
    "WRITE IF IT LED": ({ name }) => {
      const time = isVerbose && measured.length === 1 ? replicas.get(name)?.writeMs : undefined
      return time && [...new Set([time.least, time.most].map(shortMillis))].join(" to ")
    }
  })
}

/** For members that have a role of their own: the state of each one's replica or vote, and the worst if it has several. */
const stateColumn = (groups: ReadonlyArray<ReplicaGroup>): MemberColumns => {
  const held = replicasByMember(groups)
  return {
    STATE: ({ name }) => {
      const copies = held.get(name) ?? []
      const worst = copies.find(({ state }) => state !== "current") ?? copies[0]
      return worst && stateOf(worst)
    }
  }
}

const partIn = ({ copies, leader, rule }: ReplicaGroup, lagOf: (name: string) => number | undefined): MemberColumns => {
  const replicaOf = (name: string) => copies.find(({ member }) => member === name)
  return {
    ROLE: ({ name }) => {
      const replica = replicaOf(name)
      if (replica === undefined) return undefined
      if (rule === "promotion") return name === leader ? "primary" : "replica"
      if (name === leader) return "leader"
      return replica.canLead ? "voter" : "no vote"
    },
    COPY: ({ name }) => {
      const replica = replicaOf(name)
      const lag = lagOf(name) ?? 0
      // A replica may have the leader's position, and still not have applied its log.
      return replica?.state === "behind" && lag > 0 ? `behind by ${lag}` : replica && stateOf(replica)
    }
  }
}

const failing = ({ copies }: ReplicaGroup) => copies.filter(({ state }) => state !== "current" && state !== "unknown")

const hasProblem = (group: ReplicaGroup): boolean => lacksLeader(group) || failing(group).length > 0

const groupTable = (groups: ReadonlyArray<ReplicaGroup>, paint: Paint, most: number): ReadonlyArray<string> => {
  if (groups.length === 0) return []
  const rows = groups
    .toSorted((a, b) => Number(lacksLeader(b)) - Number(lacksLeader(a)) || failing(b).length - failing(a).length)
    .slice(0, most)
    .map((group) => [
      `${group.kind} ${group.name}`,
      group.isFailingOver === true ? "failing over" : (group.leader ?? "-"),
      group.copies.map((replica) => `${replica.member} ${stateOf(replica)}`).join(", ")
    ])
  return [
    "",
    ...tableLines(["GROUP", "LEADER", "COPIES"].map(paint.strong), rows),
    ...(groups.length > most
      ? [`and ${plural(groups.length - most, "more group")} in trouble; --verbose lists all`]
      : [])
  ]
}
