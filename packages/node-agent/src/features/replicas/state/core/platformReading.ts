/**
 * Makes one reading of a platform out of several agents' readings. Every agent chooses the same readers, and so gives
 * the same answer.
 */
import type { EngineMember, EngineReading, Finding, Unchecked } from "@coterie/election"
import { driverIdOf, fewOf } from "@coterie/election/rules"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"

import type { ReadingQuery } from "../../../../engines/EngineHealth.ts"
import { isSuspended } from "../../model/core/groupSettings.ts"
import { isBarred } from "../../model/core/lifecycle/mayServe.ts"
import { isWithdrawn, votersKnownTo } from "../../model/core/lifecycle/ReplicaState.ts"
import { type GroupReport, nodeOfMember, replicasIn } from "./ClusterState.ts"

/** A group as the nodes' reports show it. */
export interface ReportedGroup {
  readonly group: string
  /** The replicas that may be its members, each with its node. */
  readonly holders: ReadonlyArray<{ readonly name: string; readonly node: string }>
  /** The nodes that can read it, the leader's first. */
  readonly readers: ReadonlyArray<string>
}

/** What a node had of each group when it last responded. */
export interface HeardReport {
  readonly groupReports: ReadonlyMap<string, GroupReport>
  /** Whether the node responded to the last request. */
  readonly responds: boolean
  /** Its host fails, so it may have replicas that it has never listed. */
  readonly isFailing?: boolean | undefined
}

type ReportedNodes = ReadonlyMap<string, HeardReport>

/** Whether nothing is known about the node's replicas. */
export const isBlind = (report: HeardReport | undefined): boolean =>
  report === undefined || ((!report.responds || report.isFailing === true) && replicasIn(report).length === 0)

/** In order of name. */
export const reportedGroups = (reports: ReportedNodes): ReadonlyArray<ReportedGroup> => {
  const byGroup = Map.groupBy([...reports.values()].flatMap(replicasIn), ({ group }) => group)
  const groups = [...byGroup].map(([group, listed]): ReportedGroup => {
    const replicas = listed.filter(({ localState, record }) => !isWithdrawn(localState) && !isBarred(record))
    const named = replicas.flatMap((replica) => votersKnownTo(replica) ?? replica.record?.identity?.voters ?? [])
    const others = [...new Set(named)].filter((name) => !replicas.some((one) => one.name === name))
    const readers = replicas
      .filter(({ isRunning, node }) => isRunning && reports.get(node)?.responds === true)
      .toSorted((one, other) => rankOf(other) - rankOf(one) || (one.node < other.node ? -1 : 1))
    return {
      group,
      holders: [...replicas, ...others.map((name) => ({ name, node: nodeOfReplica(name, reports) ?? name }))],
      readers: [...new Set(readers.map(({ node }) => node))]
    }
  })
  return groups
    .filter(({ group, holders }) => holders.length > 0 && !isStoppedOnPurpose(byGroup.get(group) ?? []))
    .toSorted((one, other) => (one.group < other.group ? -1 : 1))
}

/**
 * Nothing can read a suspended group, and no stop can harm it. A node that has missed the resumption must not hide the
 * group.
 */
const isStoppedOnPurpose = (listed: GroupReport["replicas"]): boolean => {
  const replicas = listed.filter(({ record }) => !isBarred(record))
  const latest = Math.max(...replicas.map(({ record }) => record?.revision ?? 0))
  return replicas.some(
    ({ isRunning, record }) => isSuspended(record) && !isRunning && (record?.revision ?? 0) === latest
  )
}

const rankOf = ({ follows, name, view }: GroupReport["replicas"][number]): number =>
  Number(view !== undefined) + Number(follows !== undefined) + Number(follows === name)

/** A word that is neither a node nor a replica may be a host or an address, which any group may use. */
export const groupsIn = (
  all: ReadonlyArray<ReportedGroup>,
  { groups, nodes }: ReadingQuery,
  known: ReadonlySet<string>
) => {
  if (groups !== undefined) return all.filter(({ group }) => groups.includes(group))
  const holds = ({ holders }: ReportedGroup, word: string) =>
    holders.some(({ name, node }) => word === node || word === name)
  return nodes?.every((word) => known.has(word) || all.some((group) => holds(group, word))) === true
    ? all.filter((group) => nodes.some((word) => holds(group, word)))
    : all
}

/** The reading of a single group names no group in its findings, which on a platform they must. */
export const withGroupNamed = (reading: EngineReading, asked: ReadonlyArray<string>): EngineReading => {
  if (asked.length !== 1) return reading
  const title = `group ${asked[0]}`
  // A driver has named it already if it has tried further groups.
  const findings = reading.findings.map((finding) =>
    finding.subject?.startsWith("group ") === true
      ? finding
      : Object.assign({}, finding, {
          subject: finding.subject === undefined ? title : `${title}: ${finding.subject}`,
          summary: `${title}: ${finding.summary}`
        })
  )
  return { ...reading, findings }
}

/** A custom driver may ignore `InspectOptions.groups`. */
export const onlyOf = (reading: EngineReading, names: ReadonlyArray<string>): EngineReading => ({
  ...reading,
  groups: reading.groups.filter((group) => names.includes(driverIdOf(group)))
})

interface PlatformNodes {
  readonly nodes: ReadonlySet<string>
  /** Those that were asked about, and may hold no replica at all. */
  readonly empty: ReadonlyArray<string>
  readonly blind: ReadonlyArray<string>
}

export const joinReadings = (
  parts: ReadonlyArray<EngineReading>,
  unread: ReadonlyArray<ReportedGroup>,
  { blind, empty, nodes }: PlatformNodes
): EngineReading => {
  const unknown = unread.flatMap(({ holders }) => holders.map(({ name }) => ({ name })))
  const byName = Map.groupBy([...parts.flatMap(({ members }) => members), ...unknown], ({ name }) => name)
  const members = [...byName.values()].flatMap((same) => worstOf(same).map((member) => onNode(member, nodes)))
  const idle = empty.filter((id) => !members.some(({ node }) => node === id)).map((id) => ({ name: id, node: id }))
  const unchecked = [
    ...parts.flatMap((part) => part.unchecked),
    ...unread.map(unreadGroup),
    ...unseenGroups(blind, [...members, ...idle])
  ]
  return {
    members: [...members, ...idle].toSorted((one, other) => (one.name < other.name ? -1 : 1)),
    groups: parts.flatMap(({ groups }) => groups).toSorted((one, other) => (one.name < other.name ? -1 : 1)),
    findings: parts.flatMap(({ findings }) => findings.map(asTenantFault)),
    unchecked: [...new Map(unchecked.map((fact) => [JSON.stringify(fact), fact])).values()]
  }
}

const quotaCodes = new Set(["etcd.noSpace", "etcd.nearQuota"])

/** A stop does not worsen a full quota, and one tenant must not hold up the machines of all. */
const asTenantFault = (finding: Finding): Finding =>
  quotaCodes.has(finding.code) ? { ...finding, atStop: "tolerated" } : finding

/**
 * Replicas of several groups may have their node's name. They are one member, which does not respond if any of them
 * does not.
 */
const worstOf = (same: ReadonlyArray<EngineMember>): ReadonlyArray<EngineMember> =>
  same.toSorted((one, other) => Number(other.silence !== undefined) - Number(one.silence !== undefined)).slice(0, 1)

/** The node's id selects all of its replicas, also where one of them has that very name. */
const onNode = (member: EngineMember, nodes: ReadonlySet<string>): EngineMember => {
  const node = nodeOfMember(member.name, nodes)
  if (node === undefined) return member
  return {
    ...member,
    node,
    aliases: node === member.name ? member.aliases : [...(member.aliases ?? []), node]
  }
}

/** A group has at least this many replicas, so on fewer blind nodes none can hide from all reports. */
const replicasMin = 3

const unseenGroups = (blind: ReadonlyArray<string>, members: ReadonlyArray<EngineMember>): ReadonlyArray<Unchecked> => {
  const stop = members.filter(({ node = "" }) => blind.includes(node)).map(({ name }) => name)
  if (blind.length < replicasMin || stop.length === 0) return []
  const what = `whether a group has all its replicas on ${fewOf(blind.toSorted())}`
  return [{ what, needs: "an agent there whose host lists its replicas", blocks: { stop: stop.toSorted() } }]
}

const unreadGroup = ({ group, holders }: ReportedGroup): Unchecked => ({
  what: `group ${group}, which no agent can read`,
  needs: "a replica that responds, beside an agent",
  isOfFailOver: true,
  blocks: { stop: holders.map(({ name }) => name).toSorted() }
})
