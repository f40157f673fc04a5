/** What a SWIM cluster offers beyond `Membership`: broadcasts, explanations, this node's health, and its keys. */
import { Context, type Duration, type Effect, Schema, type Stream } from "effect"

import type { Keyring } from "../keyring/Keyring.ts"
import type { MemberState, NodeId } from "../Membership.ts"
import type { JoinFailure, SwimNews } from "./core/changes.ts"
import type { SyncRefusal } from "./core/messages.ts"
import type { RefusalReason } from "./core/wire/refusal.ts"

/** Only a dead member can be declared left, and this one is not dead. */
export class NotDead extends Schema.TaggedError<NotDead>()("NotDead", {
  id: Schema.String,
  /** `unknown` if the id is not a member. */
  state: Schema.Literals(["alive", "suspect", "left", "unknown"])
}) {
  override get message(): string {
    return `only a dead member can be declared left, and ${this.id} is ${this.state}`
  }
}

/** The cluster's transport cannot use this address. */
export class AddressInvalid extends Schema.TaggedError<AddressInvalid>()("AddressInvalid", {
  address: Schema.String
}) {
  override get message(): string {
    return `${this.address} is not an address of this cluster's transport; over UDP, give one such as 203.0.113.7:7946`
  }
}

/** A broadcast was not sent. */
export class BroadcastRefused extends Schema.TaggedError<BroadcastRefused>()("BroadcastRefused", {
  name: Schema.String,
  /** `queue_full`: try again once the queued messages have been sent. The other reasons are permanent. */
  reason: Schema.Literals(["queue_full", "too_large", "bad_name", "not_a_member"]),
  detail: Schema.String
}) {
  override get message(): string {
    return `broadcast ${this.name} refused: ${this.detail}`
  }
}

/** A message of the application from another member. */
export interface UserMessage {
  readonly from: NodeId
  readonly name: string
  readonly payload: Uint8Array
}

/** Why a member is in its current state. */
export interface Explanation {
  readonly id: NodeId
  readonly state: MemberState
  /** Identifies the member's process, and increases with every restart. */
  readonly generation: number
  /** Increases whenever the member refutes a suspicion or changes its own record. */
  readonly incarnation: number
  /** Which member reported the state and on what evidence, in one clause. */
  readonly reason: string
  /** The suspicion that is running, if any. */
  readonly suspicion:
    | {
        readonly accuser: NodeId
        readonly confirmedBy: ReadonlyArray<NodeId>
        /** The number of confirmations at which the suspicion timeout reaches its minimum. */
        readonly confirmationsMax: number
        /** Time in ms after which the member is dead unless it refutes. */
        readonly leftMillis: number
      }
    | undefined
}

/** This node's own health. */
export interface SwimHealth {
  /** 0 is healthy, and the maximum is `awarenessMax - 1` (7). A higher score slows this node's probes down (Lifeguard). */
  readonly score: number
  /** This node seems to be the one cut off. */
  readonly isolated: boolean
  readonly phase: "joining" | "member" | "leaving" | "left" | "superseded"
  /**
   * The result of the last completed attempt to join through the seeds. Undefined before that, and without seeds.
   * `refused`: no node admitted this one, and at least one seed rejected it, for example for its key, label or version.
   * A seed that is leaving or busy counts as `no_answer`.
   */
  readonly lastJoin: "answered" | JoinFailure | undefined
  /** Why that attempt failed, if it did. */
  readonly joinFailure?: {
    readonly detail: string
    /** The code that a seed gave, such as `unknown_key`. */
    readonly refusal: string | undefined
    /** Whether any seed was unreachable, busy or leaving, so that another attempt may succeed. */
    readonly isCurable: boolean
  }
}

/** A round trip to a member. */
export interface RoundTrip {
  /** The minimum of the last three, from ping to ack, including the processing time at both ends. */
  readonly rtt: Duration.Duration
  /** The time since the last measurement. */
  readonly age: Duration.Duration
}

/** Why a node was not admitted: its frames belong to another cluster, or this node cannot accept it as a member. */
export type PeerRefusal = (typeof reportedRefusals)[number] | Exclude<SyncRefusal, "not_a_member">

/** Refusals that point to a configuration mismatch: a different wire version, encryption mode, cluster name or key. */
export const reportedRefusals = [
  "version",
  "mode",
  "label",
  "unknown_key"
] as const satisfies ReadonlyArray<RefusalReason>

/**
 * This node refused another node's request to join or to compare members. Reported at most once a minute per name, host
 * and reason, and at most 32 times a minute.
 */
export interface PeerRefused {
  readonly _tag: "PeerRefused"
  /**
   * The name that the node gave, or undefined if it was unreadable. It is authenticated only if the refusal concerns
   * the member rather than its frames.
   */
  readonly id: NodeId | undefined
  /** Where it came from. */
  readonly address: string
  readonly reason: PeerRefusal
  readonly detail: string
}

/** What happened to this node itself, or to its network. `JoinFailed` is reported at most once a minute per cause. */
export type SwimNotice =
  | PeerRefused
  | Extract<
      SwimNews,
      {
        readonly _tag:
          | "JoinFailed"
          | "NameConflict"
          | "Superseded"
          | "Refuted"
          | "Isolated"
          | "Reconnected"
          | "Stalled"
          | "UdpBlocked"
      }
    >

/** Controls one SWIM node, and reports what it observes. */
export class Swim extends Context.Service<
  Swim,
  {
    /**
     * Announces a new address for this node, as after a change in the network in front of it. The listening port does
     * not change.
     */
    setAddress(address: string): Effect.Effect<void, AddressInvalid>
    /**
     * Declares a dead member left, so that it is no longer contacted. If it is alive after all, it comes back as
     * restarted.
     */
    forceLeave(id: NodeId): Effect.Effect<void, NotDead>
    /**
     * Sends a message to every member. A member delivers it at most once for as long as it remembers the message. A
     * newer message from this node with the same name replaces one that is still being spread. The name has 1 to 128
     * characters, and the message must fit in a packet.
     */
    broadcast(name: string, payload: Uint8Array): Effect.Effect<void, BroadcastRefused>
    /** Broadcasts of other members from now on; a slow reader loses the oldest. */
    readonly events: Stream.Stream<UserMessage>
    /** What happened to this node or its network from now on. */
    readonly notices: Stream.Stream<SwimNotice>
    /** Why a member is in its current state. Undefined for an id that is not listed. */
    explain(id: NodeId): Effect.Effect<Explanation | undefined>
    /** Members that died before this node had heard of them, as before its start. `Membership` does not list them. */
    readonly earlierDeaths: Effect.Effect<ReadonlyArray<{ readonly id: NodeId; readonly sinceMillis: number }>>
    readonly health: Effect.Effect<SwimHealth>
    /** Alive and suspect members, this node among them. */
    readonly size: Effect.Effect<number>
    /** A random sample of other live members, up to the given number, without those in `except`. */
    sample(count: number, except: ReadonlySet<NodeId>): Effect.Effect<ReadonlyArray<NodeId>>
    /**
     * The round trip to a member, as last measured by the protocol's probes. With N members, each is probed once every
     * N probe intervals. Undefined before the first ack, and from a restart or update of the member until the next
     * ack.
     */
    rtt(id: NodeId): Effect.Effect<RoundTrip | undefined>
    /** The keys, for their rotation; undefined in plaintext. */
    readonly keyring: Keyring | undefined
  }
>()("@coterie/membership/Swim") {}
