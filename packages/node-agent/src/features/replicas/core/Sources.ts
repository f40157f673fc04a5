/** The coordinator decides from these inputs: the nodes with their reports, the wanted groups, and its own memory. */
import {
  type GroupFacts,
  type HostState,
  nodeOfReplica,
  type ReplicaIntent
} from "@coterie/rebalancer/replicas"

import type { Listing } from "../list/Listing.ts"
import type { Identity, NodeReport, ReplicaRecord, ReportReply } from "../messages.ts"
import type { ReportedReplica } from "./doubts.ts"
import type { Track } from "./Track.ts"

/** What one node has of one group. */
export interface Holding {
  readonly replicas: Array<ReportedReplica>
  readonly intents: Array<ReplicaIntent>
  readonly admitted: Array<GroupFacts["admitted"][number]>
  /** Also those of replicas that the host no longer lists. */
  readonly records: Array<ReplicaRecord>
}

export interface NodePicture
  extends HostState, Pick<ReportReply, "founding" | "mode" | "outages" | "profiles"> {
  readonly zone?: string | undefined
  readonly disk?: NodeReport["disk"]
  /** Its latest failure as a target, for an hour. */
  readonly failure?: { readonly problem: string; readonly atMillis: number } | undefined
  readonly cpu?: number | undefined
  readonly problem?: string | undefined
  /** Membership lists it, and it is not known to lack the feature. */
  readonly isListed: boolean
  /** Its agent is about to stop, so it gets no replica. */
  readonly isStopping: boolean
  /** An operator has said that it is gone for good. */
  readonly isWrittenOff: boolean
  /** Its agent stores identities and looks for damage. Those of earlier releases do neither. */
  readonly keepsRecords?: boolean | undefined
  /** The names under which it still has a replica of a deleted group. `holdings` leaves those replicas out. */
  readonly deleting?: ReadonlySet<string> | undefined
  /** By group. Empty for a dead node. */
  readonly holdings: ReadonlyMap<string, Holding>
}

/** What the coordinator knows of the attempt to start a group's first replica. */
export interface Founding {
  readonly id: string
  readonly isRunning: boolean
  readonly failure?: string | undefined
  /** Since when the group has been seen without a leader. */
  readonly stalledSince?: number | undefined
}

/** What the pictures are made from. */
export interface Sources {
  readonly nodes: ReadonlyMap<string, NodePicture>
  readonly wanted: ReadonlyMap<string, number>
  readonly tracks: ReadonlyMap<string, Track>
  /** The latest identities that this coordinator has seen, also on nodes that have died since. */
  readonly identities: ReadonlyMap<string, Identity>
  readonly replaceMillis: number
  /** The agents' list, without the groups that the host wants. `wanted` includes its groups. */
  readonly listings?: ReadonlyMap<string, Listing> | undefined
  readonly foundings?: ReadonlyMap<string, Founding> | undefined
  /** The nodes that have left for good. */
  readonly retired?: ReadonlyArray<string> | undefined
}

const noHolding = (): Holding => ({ replicas: [], intents: [], admitted: [], records: [] })

/** A node's report, by group. */
export const holdingsOf = (node: string, report: NodeReport): ReadonlyMap<string, Holding> => {
  const holdings = new Map<string, Holding>()
  const of = (group: string) => holdings.get(group) ?? holdings.set(group, noHolding()).get(group)
  const retired = new Map(report.retired.map((one) => [`${one.group} ${one.name}`, one]))
  for (const record of report.records ?? []) of(record.group)?.records.push(record)
  for (const replica of report.replicas) {
    const record = holdings.get(replica.group)?.records.find(({ name }) => name === replica.name)
    const mark = retired.get(`${replica.group} ${replica.name}`)
    const marks = { isRetired: mark !== undefined, mayRun: mark?.mayRun }
    of(replica.group)?.replicas.push({ ...replica, ...marks, node, record, follows: replica.view?.leader })
  }
  for (const intent of report.intents) of(intent.group)?.intents.push({ ...intent, node })
  for (const learner of report.admitted) holdings.get(learner.group)?.admitted.push(learner)
  return holdings
}

export const responds = (node: HostState | undefined): boolean =>
  node?.state === "up" || node?.state === "failing"

/** The node of a member that is ours: its name begins with a known node. */
export const nodeOfMember = (name: string, nodes: Sources["nodes"]): string | undefined => {
  const node = nodeOfReplica(name, nodes)
  return node !== undefined && nodes.has(node) ? node : undefined
}

/** False only if the replica's node has just listed its replicas without it. */
export const mayExist = (group: string, name: string, { nodes }: Sources): boolean => {
  const host = nodes.get(nodeOfMember(name, nodes) ?? "")
  return host?.state !== "up" || host.holdings.get(group)?.replicas.some((one) => one.name === name) === true
}
