/** The coordinator decides from these inputs: the nodes with their reports, the wanted groups, and its own memory. */
import { type GroupFacts, type HostState, nodeOfReplica, type ReplicaIntent } from "@coterie/rebalancer/replicas"

import { decodeLocalStates } from "../../model/core/lifecycle/codec.ts"
import type { Ends } from "../../model/core/lifecycle/endedIds.ts"
import { isBarred } from "../../model/core/lifecycle/mayServe.ts"
import type { ReportedReplica } from "../../model/core/lifecycle/ReplicaState.ts"
import type { Marks } from "../../model/core/marks.ts"
import { isSame, type Named } from "../../model/core/Named.ts"
import { healthOf } from "../../model/core/replicaHealth.ts"
import type { NodeReport, ReportReply } from "../../model/nodeCalls.ts"
import type { GroupIdentity, MembershipRecord } from "../../model/records.ts"
import type { RegistryEntry } from "../../model/RegistryEntry.ts"
import type { ReplicaHealth } from "../../model/responses.ts"
import type { GroupProgress } from "./GroupProgress.ts"

/** What one node has of one group. */
export interface GroupReport {
  readonly replicas: Array<ReportedReplica>
  readonly intents: Array<ReplicaIntent>
  readonly admitted: Array<GroupFacts["admitted"][number]>
  /** Also those of replicas that the host no longer lists. */
  readonly records: Array<MembershipRecord>
}

/** What a node says about itself, besides its groups. */
export type NodeFacts = Omit<ReportReply, "report" | "version"> &
  Omit<NodeReport, "admitted" | "intents" | "records" | "replicas" | "retired">

export interface NodeStatus extends HostState, NodeFacts {
  readonly zone?: string | undefined
  /** Its latest failure as a target, for an hour. */
  readonly failure?: { readonly problem: string; readonly atMillis: number } | undefined
  /** Membership lists it, and it is not known to lack the feature. */
  readonly isListed: boolean
  /** Its agent is about to stop, so it gets no replica. */
  readonly isStopping: boolean
  /** An operator has said that it is gone for good. */
  readonly isWrittenOff: boolean
  /** The list of agents no longer has it. Always false with SWIM. */
  readonly isTakenOut?: boolean | undefined
  /** Its agent stores identities and looks for damage. An agent without keys does neither. */
  readonly keepsRecords?: boolean | undefined
  /** The names under which it still has a replica of a deleted group. `groupReports` leaves those replicas out. */
  readonly deleting?: ReadonlySet<string> | undefined
  /** By group. Empty for a dead node. */
  readonly groupReports: ReadonlyMap<string, GroupReport>
}

/** Whether its agent looks for damage. A step of any other agent deletes no data. */
export const findsDamage = (node: NodeStatus | undefined): boolean => node?.keepsRecords === true

/** What the coordinator knows of the attempt to start a group's first replica. */
export interface Bootstrap {
  readonly id: string
  readonly isRunning: boolean
  readonly failure?: string | undefined
  /** Since when the group has been seen without a leader. */
  readonly stalledSince?: number | undefined
}

/** The statuses of the groups are made from this. */
export interface ClusterState {
  readonly nodes: ReadonlyMap<string, NodeStatus>
  readonly wanted: ReadonlyMap<string, number>
  readonly progressByGroup: ReadonlyMap<string, GroupProgress>
  /** The latest identities that this coordinator has seen, also on nodes that have died since. */
  readonly identities: ReadonlyMap<string, GroupIdentity>
  /** This coordinator's fencing token. */
  readonly token?: number | undefined
  readonly replaceMillis: number
  /** The registry, without the groups that the host wants. `wanted` includes its groups. */
  readonly entries?: ReadonlyMap<string, RegistryEntry> | undefined
  readonly bootstraps?: ReadonlyMap<string, Bootstrap> | undefined
  /** The ids that this agent knows as ended. */
  readonly ends?: Ends | undefined
  readonly marks?: Marks | undefined
  /** The nodes that have left for good. */
  readonly retired?: ReadonlyArray<string> | undefined
}

const emptyReport = (): GroupReport => ({ replicas: [], intents: [], admitted: [], records: [] })

/** A node's report, by group. */
export const groupReportsOf = (node: string, report: NodeReport): ReadonlyMap<string, GroupReport> => {
  const groupReports = new Map<string, GroupReport>()
  const of = (group: string) => groupReports.get(group) ?? groupReports.set(group, emptyReport()).get(group)
  const stateOf = decodeLocalStates(report)
  for (const record of report.records ?? []) of(record.group)?.records.push(record)
  for (const replica of report.replicas) {
    const record = groupReports.get(replica.group)?.records.find(({ name }) => name === replica.name)
    const localState = stateOf(replica)
    of(replica.group)?.replicas.push({ ...replica, localState, node, record, follows: replica.view?.leader })
  }
  for (const intent of report.intents) of(intent.group)?.intents.push({ ...intent, node })
  for (const learner of report.admitted) groupReports.get(learner.group)?.admitted.push(learner)
  return groupReports
}

/** A node's replicas of all groups. */
export const replicasIn = ({ groupReports }: Pick<NodeStatus, "groupReports">): ReadonlyArray<ReportedReplica> =>
  [...groupReports.values()].flatMap(({ replicas }) => replicas)

export const responds = (node: HostState | undefined): boolean => node?.state === "up" || node?.state === "failing"

/** The node of a member that is ours: its name begins with a known node. */
export const nodeOfMember = (name: string, nodes: { has(node: string): boolean }): string | undefined => {
  const node = nodeOfReplica(name, nodes)
  return node !== undefined && nodes.has(node) ? node : undefined
}

/** False only if the replica's node has just listed its replicas without it. */
export const mayExist = (group: string, name: string, { nodes }: ClusterState): boolean => {
  const host = nodes.get(nodeOfMember(name, nodes) ?? "")
  return host?.state !== "up" || host.groupReports.get(group)?.replicas.some((one) => one.name === name) === true
}

/** The health of any member, also of one whose node does not report. */
export const healthIn = ({ marks, nodes }: ClusterState, member: Named): ReplicaHealth => {
  const node = nodes.get(nodeOfMember(member.name, nodes) ?? "")
  const reported = responds(node) ? node?.groupReports.get(member.group)?.replicas.find(isSame(member)) : undefined
  const isGone = node?.state === "dead" || node?.state === "up"
  const problem = node?.state === "dead" ? `the agent of ${node.id} is down` : "its host no longer lists it"
  return healthOf(reported ?? { ...member, isRunning: !isGone, problem }, marks)
}

/** Whether a first replica is being built now, by this coordinator's order or an earlier one's. */
export const isBootstrapping = (group: string, { bootstraps, nodes }: ClusterState): boolean =>
  bootstraps?.get(group)?.isRunning === true ||
  [...nodes.values()].some(({ founding }) => founding?.includes(group) === true)

/** A node that was given up for good may have missed a deletion, which has ended without it. */
export const isGivenUp = (node: string, { nodes, retired }: ClusterState): boolean =>
  nodes.get(node)?.isWrittenOff === true || retired?.includes(node) === true

/**
 * Finds a group that still sends its log to the replica's address. The replica's own group counts only through its
 * barred replicas, because a fresh reading shows the addresses of its members.
 */
export const groupThatLists = (
  { group: own, peerAddress }: ReportedReplica,
  { identities, nodes }: ClusterState
): string | undefined => {
  for (const [group, { addresses }] of identities) if (group !== own && addresses.includes(peerAddress)) return group
  for (const { groupReports } of nodes.values())
    for (const [group, { records }] of groupReports)
      if (records.some((one) => one.addresses?.includes(peerAddress) === true && (group !== own || isBarred(one))))
        return group
  return undefined
}
