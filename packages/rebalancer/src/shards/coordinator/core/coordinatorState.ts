/**
 * State, events and effects of the coordinator: the elected leader, which alone assigns shards, for every kind of the
 * cluster.
 */
import type { ExplainedPlan, Plan } from "../../../planner/core/model/plan.ts"
import type { ClusterSnapshot } from "../../../planner/core/model/snapshot.ts"
import type { Answer, Ask, EndedRuns, Renewal } from "../../core/messages.ts"
import type { ShardTiming } from "../../core/timing.ts"
import type { KindState } from "./kindState.ts"

export type { ShardTiming }

/** What a coordinator starts with. */
export interface CoordinatorOptions {
  /** A number below 2^33 that rises with every leader. */
  readonly term: number
  readonly timing: ShardTiming
  /** How long the leases of earlier coordinators may still last; 0 if there are none. */
  readonly earlierMillis: number
  /** The stored record of hosts, with the runs that may hold such a lease. Undefined if they are unknown. */
  readonly earlierHosts?: string | undefined
  /** Whether the election is confined to this machine, so that a lone process need not expect others. Default false. */
  readonly isLocal?: boolean | undefined
  /** The last term that the election remembers, if it knows. A host with a later one obeys a forgotten coordinator. */
  readonly recordedTerm?: number | undefined
  /** How long no node has coordinated: earlier leases have been running out for this long. Default 0. */
  readonly vacancyMillis?: number
  /** A name that no other coordinator ever has. Without it, a term that was given out twice goes unnoticed. */
  readonly id?: string
}

/** A member of the cluster, whether it runs shards or not. */
export interface ClusterMember {
  readonly node: string
  /** Only an alive member is given shards. */
  readonly isAlive: boolean
}

/** What operators decided about shards. */
export interface ShardDecisions {
  /** Nodes whose shards go elsewhere. */
  readonly drained: ReadonlyArray<string>
  readonly pins: ReadonlyArray<{ readonly space: string; readonly shard: number; readonly node: string }>
  /** Whether nothing is to move that only evens out the load. */
  readonly paused: boolean
}

/** What happens to a coordinator. Its shell stamps the time, as for a host. */
export type CoordinatorEvent =
  /** The time that `coordinatorDeadlineMillis` named has come. */
  | { readonly _tag: "Tick" }
  /** A host wants to keep its shards. The effects contain one `Answer`, or none when the renewal is dropped. */
  | { readonly _tag: "Renewed"; readonly from: string; readonly renewal: Renewal }
  /** A witness reports runs that have ended. */
  | { readonly _tag: "Ended"; readonly ended: EndedRuns }
  /** The text of the last `Record` is stored. */
  | { readonly _tag: "Recorded" }
  /** Every member as of now. */
  | { readonly _tag: "Members"; readonly members: ReadonlyArray<ClusterMember> }
  | { readonly _tag: "Decided"; readonly decisions: ShardDecisions }
  /** The result of a `Plan`. */
  | { readonly _tag: "Planned"; readonly space: string; readonly plan: Plan | ExplainedPlan }
  /** The same leader goes on under a higher term, without a gap between the two. */
  | { readonly _tag: "TermRose"; readonly term: number }

/**
 * What the shell must do. Before it sends an `Answer` or an `Ask` it calls `LeaderLease.check`, and sends nothing when
 * that fails: decide first, check after, then send exactly what was decided.
 */
export type CoordinatorEffect =
  /** The reply to the renewal. */
  | { readonly _tag: "Answer"; readonly answer: Answer }
  /** Tell the node to renew at once. */
  | { readonly _tag: "Ask"; readonly to: string; readonly ask: Ask }
  /**
   * Ask the `Planner`, and report its plan as `Planned`; until then no other plan is asked for. When it fails, report
   * an empty plan.
   */
  | { readonly _tag: "Plan"; readonly space: string; readonly snapshot: ClusterSnapshot }
  /**
   * A host obeys another coordinator with this term, which is not below ours. If this node still leads, the election
   * has forgotten that coordinator: wait until it leads no more, and start again with a higher term and a predecessor.
   */
  | { readonly _tag: "Outranked"; readonly term: number }
  /** Store this as the record of hosts, and then report `Recorded`. Until then no other text is written. */
  | { readonly _tag: "Record"; readonly hosts: string | undefined }
  /** To be logged: this shard ran well before, and fails at the node, which gets no more shards for now. */
  | { readonly _tag: "Probation"; readonly space: string; readonly node: string; readonly shard: number }
  /** To be logged: these shards get no owner for this long, because theirs have died. Unless `isKnown`, it is a search. */
  | {
      readonly _tag: "HeldBack"
      readonly space: string
      readonly shards: ReadonlyArray<number>
      readonly millis: number
      readonly isKnown: boolean
    }
  /**
   * Something was dropped, to be counted: a renewal of a host that obeys a higher term; an assignment beyond the last
   * token of a term.
   */
  | { readonly _tag: "Dropped"; readonly reason: "higherTerm" | "tokensSpent" }

/** By run: the name under which its process can be proven dead, or an empty text. */
export type Runs = Map<string, string>

/** What a coordinator knows of its record of hosts: see `hostRecord.ts`. Changed in place. */
export interface HostRecord {
  /** The runs of earlier coordinators, and those of them that are not accounted for. Undefined if they are unknown. */
  readonly inherited: ReadonlySet<string> | undefined
  awaited: Runs | undefined
  /** When the last of them was accounted for. */
  accountedAtMillis?: number
  /** Whether one of them was still running, or has died. Otherwise the cluster starts from a stop. */
  wasRunning: boolean
  /** Set if one of them has died: whether each such process had had its shards for a while. */
  loss?: { readonly wasSettled: boolean }
  /** The text that was written last, or is being written. */
  text: string | undefined
  write: "done" | "running" | "due"
  /** The runs that may be given shards. Undefined for all, while the record says that they are unknown. */
  covered: ReadonlySet<string> | undefined
}

/**
 * The coordinator's memory. Changed in place. Only `record` outlives the leader: the next one asks the hosts for the
 * rest.
 */
export interface CoordinatorState {
  term: number
  readonly id?: string | undefined
  readonly timing: ShardTiming
  readonly isLocal: boolean
  /** When all leases of earlier coordinators have expired. The record of hosts may free their shards sooner. */
  readonly unreportedAreFreeAtMillis: number
  readonly record: HostRecord
  /** The runs that have just ended, and until when a late renewal of theirs is dropped. */
  readonly ended: Map<string, number>
  /** No coordinator that the election remembers has had a term between these two. */
  readonly unrecorded: { readonly above: number; readonly below: number }
  /**
   * After a time without a coordinator, as in an outage of the store: the earlier moment at which all old leases have
   * ended.
   */
  readonly outageEndsAtMillis?: number
  readonly kinds: Map<string, KindState>
  /** By node. */
  members: ReadonlyMap<string, ClusterMember>
  decisions: ShardDecisions
  /** Nodes that are to renew at once, and when to ask them next. */
  readonly wanted: Map<string, { askAtMillis: number; readonly untilMillis: number }>
  tickAtMillis: number
}

/** One event at the coordinator. */
export interface CoordinatorStep {
  readonly state: CoordinatorState
  readonly nowMillis: number
  readonly effects: Array<CoordinatorEffect>
}

/** What every message of the coordinator begins with. */
export const signatureOf = ({ id, term }: CoordinatorState): Ask => (id === undefined ? { term } : { term, by: id })
