/**
 * The lifecycle of a replica: its states, and the rules for serving, stopping and deleting it. Start reading here.
 * ARCHITECTURE.md has the diagram.
 *
 * A replica is one member's process and data on one node. Its _host_ starts, stops and destroys it when the node's
 * agent says so. The _coordinator_ is the agents' leader: it collects the nodes' reports, and sends them orders. A
 * group's _identity_ is a chain of its confirmed memberships under a random id (`../identity.ts`). The _registry_ says
 * which groups exist, and which id each has now.
 *
 * A node and the coordinator know different things, so each sees a part of `ReplicaState`:
 *
 * - A node knows only which orders it has carried out (`LocalState`). The state is on its disk, and survives a crash.
 * - The coordinator compares the reports of all nodes with the group's identity (`CoordinatedState`). It derives the
 *   state anew before each step, so the next coordinator reaches the same result.
 *
 * Say n3 dies, and n4 replaces it. n4 is `Joining`, and then a `Member`. When n3 returns, its own node still takes it
 * for a `Member`, but the coordinator finds it `Removed`. The coordinator orders the node to stop it, which makes it
 * `Retired` there. The data is deleted only when both views say that the replica has left. If anything is in doubt, the
 * replica is `Quarantined` or `Orphaned` instead. It is then barred from clients, and keeps its data.
 *
 * The other files of this directory each answer one question:
 *
 * - `codec.ts`: how is all this stored?
 * - `endedIds.ts`: has the replica's group been deleted, recovered or restored?
 * - `updateRecord.ts`: what does a node record about its replica?
 * - `conflicts.ts`: does the replica contradict its group? `Reason.ts` puts the answer into words.
 * - `classifyReplica.ts`: which state does the coordinator see?
 * - `orders.ts`: which orders does a node accept in each state?
 * - `mayServe.ts`, `mustStop.ts` and `mayDelete.ts`: may the replica serve, must it stop, and may its data be deleted?
 *   `mayDelete.ts` lists every way in which that happens.
 */
import type { HostedReplica, ReplicaIntent } from "@coterie/rebalancer/replicas"

import type { NodeReport } from "../../nodeCalls.ts"
import type { MembershipRecord } from "../../records.ts"
import type { Reason } from "./Reason.ts"

export type ReplicaState =
  /** Both views: the replica is new, and its move is under way. */
  | { readonly _tag: "Joining"; readonly stage: ReplicaIntent["stage"] }
  /** Both views: the group lists the replica, or nothing says otherwise yet. */
  | { readonly _tag: "Member" }
  /** At its node: its move was cancelled after it had started. It may have got its vote, so it is left running. */
  | { readonly _tag: "Cancelled" }
  /** At its node: the coordinator has had it stopped, or has cancelled its move before it started. */
  | { readonly _tag: "Retired" }
  /** At the coordinator: this same group has removed it, or has cancelled its move. */
  | { readonly _tag: "Removed" }
  /** At the coordinator: an operator has given it up, or the agents have, to rebuild a damaged voter. */
  | { readonly _tag: "Discarded" }
  /** At the coordinator: it contradicts the group. `isStray` says that the group does not list it. */
  | { readonly _tag: "Quarantined"; readonly reason: Reason; readonly isStray: boolean }
  /** At the coordinator: the group does not list it, but its removal is unproven, or it may have data of its own. */
  | { readonly _tag: "Orphaned"; readonly reason: Reason }

export type LocalState = Extract<ReplicaState, { readonly _tag: "Joining" | "Member" | "Cancelled" | "Retired" }>

export type CoordinatedState = Exclude<ReplicaState, { readonly _tag: "Cancelled" | "Retired" }>

/** Whether a coordinator has told the replica's node that the group no longer wants the replica. */
export const isWithdrawn = (state: LocalState | undefined): boolean =>
  state?._tag === "Cancelled" || state?._tag === "Retired"

/** Defined for a replica that is quarantined or orphaned. */
export const reasonOf = (state: CoordinatedState | undefined): Reason | undefined =>
  state !== undefined && "reason" in state ? state.reason : undefined

/** Whether the replica is outside of its group, and stays on its disk until an operator discards it. */
export const isKept = (state: CoordinatedState | undefined): boolean =>
  state?._tag === "Orphaned" || (state?._tag === "Quarantined" && state.isStray)

type Observed = NodeReport["replicas"][number]

/** A replica with all that its node reports about it. */
export interface ReportedReplica extends Observed, Pick<HostedReplica, "follows" | "node"> {
  readonly localState: LocalState
  /** Absent if the node has lost its records, or keeps none. */
  readonly record?: MembershipRecord | undefined
}

/** The voters that the replica itself lists, or listed when it last ran. */
export const votersKnownTo = ({ record, view }: ReportedReplica): ReadonlyArray<string> | undefined =>
  view !== undefined && view.voters.length > 0 ? view.voters : record?.voters
