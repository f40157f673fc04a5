/**
 * The port for asking one peer something: over the connections that heartbeats keep open anyway, or in the packets and streams of SWIM.
 *
 * Calls have the admission rules of their membership: same cluster, and the configured members only, or those that are alive.
 */
import type { Duplex } from "node:stream"

import { Context, type Duration, type Effect, Schema, type Scope } from "effect"

import { callRefusals } from "./core/swimWire/callCodec.ts"
import { RefusalReason } from "./heartbeat/HeartbeatMessage.ts"
import type { NodeId } from "./Membership.ts"
import type { StreamPort } from "./transport/StreamPort.ts"

/** A call got no answer. */
export class CallFailed extends Schema.TaggedError<CallFailed>()("CallFailed", {
  peer: Schema.String,
  name: Schema.String,
  /**
   * `no_address`, `timeout`, `refused`, a kind of `TransportError`; over SWIM also `left` (this node has) or `busy` (too many calls wait); from
   * `Reachability` also `circuit_open` (the latest calls failed, and none was made); from `streams` also `no_streams` (the peer accepts none).
   */
  kind: Schema.String,
  /**
   * Why the peer refused, if it did. `no_answer`: nothing there serves this call. `internal`: the handler ran and failed. Over heartbeats it is
   * any `RefusalReason`; over SWIM also `busy`, `not_me`, `unknown_caller`, `left`, `too_large` or `malformed`.
   */
  reason: Schema.optionalKey(Schema.Literals([...RefusalReason.literals, ...callRefusals])),
  detail: Schema.String
}) {
  override get message(): string {
    return `call ${this.name} to ${this.peer} failed (${this.kind}): ${this.detail}`
  }
}

/** One question to one peer. */
export interface Question {
  /** Which of the peer's answers is meant; see `PayloadName`. */
  readonly name: string
  readonly payload: Schema.Json
  /** How long to wait for the answer. */
  readonly timeout: Duration.Input
  /** Largest reply in bytes that is read. Default 64 KiB. */
  readonly replyBytesMax?: number | undefined
  /** The answer may take long, so the call must not use a connection that heartbeats need. Default false. */
  readonly isSlow?: boolean | undefined
}

/** Lasting, encrypted connections between members, apart from the traffic of membership. Whoever gets a stream must destroy it. */
export interface PeerStreams {
  /** The same object for all memberships that share a port. */
  readonly port: StreamPort
  /** The key that seals the membership now, undefined for none. A stream is as trustworthy as the key that it was opened under. */
  readonly keyId: () => number | undefined
  /** Opens a stream to a peer, within 4 s. Fails with `CallFailed`; nothing is retried. */
  readonly connect: (peer: NodeId) => Effect.Effect<Duplex, CallFailed>
  /** Takes the streams that peers open, until the scope closes. Dies when they are taken already. */
  readonly accept: (
    onStream: (stream: Duplex, origin: { readonly from: NodeId; readonly keyId: number | undefined }) => void
  ) => Effect.Effect<void, never, Scope.Scope>
}

/** Questions between members. */
export class PeerCalls extends Context.Service<
  PeerCalls,
  {
    /** Where the peer is reached now, or undefined when no address is known. */
    addressOf(peer: NodeId): Effect.Effect<string | undefined>
    /** Asks a peer and returns its answer. Fails with `CallFailed`; nothing is retried. */
    call(peer: NodeId, question: Question): Effect.Effect<Schema.Json, CallFailed>
    /** Answers calls of this name until the scope closes. Dies when the name is taken. */
    answer(
      name: string,
      handler: (from: NodeId, payload: Schema.Json) => Effect.Effect<Schema.Json>
    ): Effect.Effect<void, never, Scope.Scope>
    /** Present when the transport can carry streams. */
    readonly streams?: PeerStreams
  }
>()("@coterie/membership/PeerCalls") {}
