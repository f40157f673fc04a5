/**
 * The port for data that is piggybacked on heartbeats: elections, document versions, round-trip rows.
 *
 * A piggyback (a "rider" on the wire and in metrics) adds a small payload to each beat and receives each peer's. It runs inside the beat, so it must
 * be quick and must not fail. It should count and ignore a payload that it cannot read.
 */
import { Context, type Effect, type Schema, type Scope } from "effect"

import type { NodeId } from "./Membership.ts"

/** What one piggyback does at each step of a heartbeat exchange. */
export interface HeartbeatPiggyback {
  /** Key of its payload in the beat; unique per node, see `PayloadName`. */
  readonly name: string
  /**
   * Which peers it exchanges payloads with: only the configured members, as an election must, or any node that beats reach, as documents do. Default
   * `configured`.
   */
  readonly audience?: "configured" | "everybody"
  /** Over SWIM, and over HTTP with a long list, a payload that the peer has answered already is left out of most rounds. Default false. */
  readonly maySkipRepeats?: boolean
  /** Payload for a beat to `peer`, or undefined for none; over SWIM a beat for which no piggyback has one is not sent. */
  request(peer: NodeId): Effect.Effect<Schema.Json | undefined>
  /** Runs once a round after the beats were sent and before their answers are awaited. */
  readonly onTick: Effect.Effect<void>
  /**
   * A beat came in from `from`; the answer's payload is returned. Also called when the beat has no payload
   * for us.
   */
  onBeat(from: NodeId, payload: Schema.Json | undefined): Effect.Effect<Schema.Json | undefined>
  /** `from` answered our beat in time. With `maySkipRepeats` over SWIM, it is called only if the beat or the answer has a payload of this piggyback. */
  onReply(from: NodeId, payload: Schema.Json | undefined): Effect.Effect<void>
}

/** Regular request/response contact with the peers. */
export class Heartbeats extends Context.Service<
  Heartbeats,
  {
    /** This node's id. */
    readonly self: NodeId
    /**
     * The members that take part in elections, sorted: the voters, of which this node may not be one. Over HTTP that is every member, unless
     * voters are named.
     */
    readonly configured: ReadonlyArray<NodeId>
    /** Time between rounds, and the deadline of each call, in ms. */
    readonly intervalMillis: number
    /** Silence in ms after which a peer is dead (strictly greater). */
    readonly deadAfterMillis: number
    /**
     * Beats every peer now, beside the regular rounds, and returns when each has answered or its deadline has passed: for news that cannot wait,
     * such as a leader's end. Without it, news waits for the next round.
     */
    readonly beatNow?: Effect.Effect<void>
    /** Replaces the configured list; `configured` follows. Over SWIM only the voters matter. Without it, the list is fixed. */
    relist?(list: {
      readonly peers: ReadonlyArray<{ readonly id: NodeId; readonly address?: string | undefined }>
      readonly voters: ReadonlyArray<NodeId> | undefined
    }): Effect.Effect<void>
    /** Adds a piggyback until the scope closes. Dies when the name is taken. */
    ride(rider: HeartbeatPiggyback): Effect.Effect<void, never, Scope.Scope>
  }
>()("@coterie/membership/Heartbeats") {}

/** @deprecated Renamed to `HeartbeatPiggyback`. */
export type HeartbeatRider = HeartbeatPiggyback
