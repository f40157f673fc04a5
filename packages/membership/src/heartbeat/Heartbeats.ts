/**
 * The port for data that is piggybacked on heartbeats: elections, document versions and round trips.
 *
 * A piggyback (a "rider" on the wire and in metrics) adds a small payload to each heartbeat, and receives each peer's
 * payload. It runs inside the heartbeat, so it must be quick and must not fail. It should count and ignore a payload
 * that it cannot read.
 */
import { Context, type Effect, type Schema, type Scope } from "effect"

import type { PeerCalls } from "../calls/PeerCalls.ts"
import type { Membership, NodeId } from "../Membership.ts"

/** What one piggyback does at each step of a heartbeat exchange. */
export interface HeartbeatPiggyback {
  /** The key of its payload in the heartbeat. It must be unique on a node; see `PayloadName`. */
  readonly name: string
  /**
   * Which peers it exchanges payloads with: only the configured members, as an election must, or any node that
   * heartbeats reach, as documents do. Default `configured`.
   */
  readonly audience?: "configured" | "everybody"
  /**
   * Over SWIM, and over HTTP with a long list, a payload that the peer has already acknowledged is left out of most
   * rounds. Default false.
   */
  readonly maySkipRepeats?: boolean
  /**
   * The payload for a heartbeat to `peer`, or undefined for none. Over SWIM, a heartbeat without any payload is not
   * sent.
   */
  request(peer: NodeId): Effect.Effect<Schema.Json | undefined>
  /** Runs once per round, after the heartbeats are sent and before their replies are awaited. */
  readonly onTick: Effect.Effect<void>
  /**
   * Handles a heartbeat from `from`, and returns the payload for the reply. It is called even if the heartbeat has no
   * payload for this piggyback.
   */
  onBeat(from: NodeId, payload: Schema.Json | undefined): Effect.Effect<Schema.Json | undefined>
  /**
   * `from` replied to our heartbeat in time. With `maySkipRepeats` over SWIM, it is called only if the heartbeat or the
   * reply has a payload of this piggyback.
   */
  onReply(from: NodeId, payload: Schema.Json | undefined): Effect.Effect<void>
}

/** Exchanges a request and a response with the peers at regular intervals. */
export class Heartbeats extends Context.Service<
  Heartbeats,
  {
    /** This node's id. */
    readonly self: NodeId
    /**
     * The voters, sorted. This node need not be one of them. Over HTTP every member is a voter, unless voters are
     * named.
     */
    readonly configured: ReadonlyArray<NodeId>
    /** The membership and the calls of the same cluster. With them, nodes without a vote can follow an election. */
    readonly peers?: { readonly membership: Membership["Service"]; readonly calls: PeerCalls["Service"] }
    /** Time between rounds, and the deadline of each call, in ms. */
    readonly intervalMillis: number
    /** A peer is dead once it has been unreachable for longer than this, in ms. */
    readonly deadAfterMillis: number
    /**
     * Sends an extra heartbeat to every peer now, and returns when each has replied or timed out. Use it for urgent
     * news, such as a leader stepping down.
     */
    readonly beatNow: Effect.Effect<void>
    /** Replaces the configured list; `configured` follows. Over SWIM only the voters matter. */
    relist(list: {
      readonly peers: ReadonlyArray<{ readonly id: NodeId; readonly address?: string | undefined }>
      readonly voters: ReadonlyArray<NodeId> | undefined
    }): Effect.Effect<void>
    /** Adds a piggyback until the scope closes. Dies when the name is taken. */
    ride(piggyback: HeartbeatPiggyback): Effect.Effect<void, never, Scope.Scope>
  }
>()("@coterie/membership/Heartbeats") {}
