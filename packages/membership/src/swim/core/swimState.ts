/**
 * State, events and effects of one node.
 *
 * Unlike in most cores, the state is changed in place. A simulation holds 10^8 views and a busy node handles thousands
 * of packets a second, so copying the member table for each packet is too expensive. A view costs one pointer to a
 * shared record (0.9 GB for 10,000 observers of 10,000 members), and an object only while there is an accusation
 * against the member.
 *
 * No caller sees a half-changed state: a step is synchronous, and its only outside calls are `random`, `sizes` and
 * `admit`. Callers pass the state back in, and read it only between steps, through `table/view.ts` and
 * `table/explain.ts`. What a step returns (effects, records, facts) is never changed afterwards, so it is shared rather
 * than copied.
 */
import type { SwimNews } from "./changes.ts"
import type { DisseminationState } from "./dissemination/disseminationState.ts"
import type { HealthState } from "./health/healthState.ts"
import type { IdentityState } from "./identity/identityState.ts"
import type { JoiningState, LeavingState } from "./joining/joiningState.ts"
import type { SyncFailure } from "./joining/seedFailure.ts"
import type {
  GossipItem,
  PacketMessage,
  PacketSizes,
  PingTarget,
  SyncAnswer,
  SyncEntry,
  SyncPush,
  SyncRefused,
  SyncRequest
} from "./messages.ts"
import type { SwimOptions } from "./options.ts"
import type { ProbingState } from "./probing/probingState.ts"
import type { SyncState } from "./sync/syncState.ts"
import type { MemberRecord } from "./table/memberRecord.ts"
import type { MemberTable } from "./table/memberTable.ts"

/** What a node is doing about its own membership. `superseded`: another process took its name. */
export type SwimPhase = "joining" | "member" | "leaving" | "left" | "superseded"

/** When each loop has something to do, in monotonic ms; infinite when it has not. */
export interface Due {
  probe: number
  relays: number
  check: number
  verdicts: number
  generation: number
  gossip: number
  sync: number
  exchanges: number
  heal: number
  seeds: number
  leave: number
  sweep: number
}

/** Totals since the start, for metrics: nothing is lost without one of these rising. */
export interface SwimCounters {
  probes: number
  probesFailed: number
  indirectProbes: number
  nacksMissing: number
  strayAnswers: number
  wrongTargets: number
  pingReqsRefused: number
  refutations: number
  echoes: number
  echoesSuppressed: number
  membersRejected: number
  membersRefusedFull: number
  protocolViolations: number
  /** Rumoured members that were forgotten because there were more than `ghostsMax`. */
  ghostsEvicted: number
  tombstonesEvicted: number
  tombstonesExpired: number
  userEventsRefused: number
  userEventsRepeated: number
  itemsTooLarge: number
  syncsRefused: number
  syncsFailed: number
  stalls: number
  conflicts: number
  inboundIgnored: number
}

/** Everything that one node remembers: first what all mechanisms share, then the state of each mechanism. */
export interface SwimState {
  readonly options: SwimOptions
  readonly sizes: PacketSizes
  /** The application's rule for admission. Returns why a process may not be a member, or undefined if it may. */
  readonly admit: (record: MemberRecord) => string | undefined
  readonly counters: SwimCounters
  readonly due: Due
  phase: SwimPhase
  self: MemberRecord
  readonly selfSlot: number
  /** The sequence number of the last ping. Probes, relays and identity checks share the numbers. */
  seq: number

  readonly table: MemberTable
  readonly probing: ProbingState
  readonly health: HealthState
  readonly dissemination: DisseminationState
  readonly sync: SyncState
  readonly joining: JoiningState
  readonly leaving: LeavingState
  readonly identity: IdentityState
}

/** What a member may change of its announcement; the rest is its name and process. */
export type SelfChange = Partial<Pick<MemberRecord, "address" | "metadata" | "capabilities">>

/** What happens to a node. */
export type SwimEvent =
  /** `nextDeadlineMillis` has come. */
  | { readonly _tag: "Tick" }
  /** A packet; `sealed` when its header proves the sender. `from` is the sender's id, `address` where it came from. */
  | {
      readonly _tag: "Received"
      readonly from: string
      readonly address: string
      readonly sealed: boolean
      readonly message: PacketMessage
      readonly gossip: ReadonlyArray<GossipItem>
    }
  /** A packet to this address failed at once: no route, or nobody there. */
  | { readonly _tag: "SendFailed"; readonly address: string }
  /** Outcome of a `StreamPing`. */
  | {
      readonly _tag: "StreamPinged"
      readonly seq: number
      readonly answer: "ack" | "not_me" | "silence"
    }
  /** Somebody opened a push/pull; `exchange` is the shell's name for it. */
  | { readonly _tag: "SyncRequested"; readonly exchange: number; readonly request: SyncRequest }
  /** Part of an answer to an exchange of ours, or (`exchange` undefined) of a push that closes another's. */
  | {
      readonly _tag: "SyncEntries"
      readonly exchange: number | undefined
      readonly from: string
      readonly entries: ReadonlyArray<SyncEntry>
      /** `SyncAnswer.differing`; of a push empty. */
      readonly differing: ReadonlyArray<number>
      readonly last: boolean
    }
  /** An exchange of ours ended without its answer. */
  | ({ readonly _tag: "SyncFailed"; readonly exchange: number } & SyncFailure)
  /** Enter the cluster through these seeds; after a leave, as a new process. */
  | { readonly _tag: "Join"; readonly seeds: ReadonlyArray<string> }
  | { readonly _tag: "Leave" }
  | { readonly _tag: "UpdateSelf"; readonly change: SelfChange }
  /** Declares a dead member left, so that it is not tried again. */
  | { readonly _tag: "ForceLeave"; readonly id: string }
  | { readonly _tag: "Broadcast"; readonly name: string; readonly payload: Uint8Array }
  /** A timer of the shell ran late by so much. */
  | { readonly _tag: "Stalled"; readonly millis: number }

/** What the shell must do, in this order. */
export type SwimEffect =
  | {
      readonly _tag: "Send"
      readonly address: string
      /** The member meant; undefined when only an address is known. */
      readonly to: string | undefined
      readonly message: PacketMessage
      readonly gossip: ReadonlyArray<GossipItem>
    }
  /** Ping over a stream; answer with `StreamPinged`. */
  | {
      readonly _tag: "StreamPing"
      readonly seq: number
      readonly address: string
      readonly target: PingTarget
      readonly timeoutMillis: number
    }
  /** Open a push/pull; answer with `SyncEntries` or `SyncFailed`, and close with what `PushSync` brings. */
  | {
      readonly _tag: "OpenSync"
      readonly exchange: number
      readonly address: string
      readonly request: SyncRequest
      readonly timeoutMillis: number
    }
  | { readonly _tag: "AnswerSync"; readonly exchange: number; readonly answer: SyncAnswer | SyncRefused }
  | { readonly _tag: "PushSync"; readonly exchange: number; readonly push: SyncPush }
  /** Keep this generation on disk, if there is a store, before the effects that follow. */
  | { readonly _tag: "SaveGeneration"; readonly generation: number }
  /** Hand over the packets that wait in the sockets, then `Tick`. */
  | { readonly _tag: "DrainInbox" }
  | { readonly _tag: "Emit"; readonly news: SwimNews }

/** One step in progress: the state, the moment, and the effects so far. */
export interface Step {
  readonly state: SwimState
  readonly nowMillis: number
  /** Uniform in [0, 1). */
  readonly random: () => number
  readonly effects: Array<SwimEffect>
}

/** Where a fact comes from. */
export interface Source {
  readonly via: "packet" | "sync" | "self"
  /** The member that told it; not necessarily who found it out. */
  readonly from: string
  /** Where an answer goes; undefined for none. */
  readonly address: string | undefined
  /** How long ago `from` took it up, in ms. */
  readonly ageMillis: number
  /** From the answer to a join: everybody but this node has heard it, so it is not told on. */
  readonly isCommon?: boolean
}

/** Tells the application. */
export const emit = (step: Step, news: SwimNews): void => {
  step.effects.push({ _tag: "Emit", news })
}

/** A sequence number that was not used lately. */
export const nextSeq = (state: SwimState): number => {
  state.seq = (state.seq + 1) >>> 0
  return state.seq
}
