/**
 * The port for request/response calls to one peer, over the heartbeats' open connections or over SWIM's packets and
 * streams.
 *
 * Calls follow the admission rules of their membership: the peer must be in the same cluster, and be a configured
 * member or a live one.
 */
import type { Duplex } from "node:stream"

import { Context, type Duration, type Effect, Schema, type Scope } from "effect"

import { RefusalReason } from "../heartbeat/HeartbeatMessage.ts"
import type { NodeId } from "../Membership.ts"
import { callRefusals } from "../swim/core/wire/callCodec.ts"
import type { StreamPort } from "../transport/StreamPort.ts"

/** A call got no response. */
export class CallFailed extends Schema.TaggedError<CallFailed>()("CallFailed", {
  peer: Schema.String,
  name: Schema.String,
  /**
   * `no_address`, `timeout`, `refused`, or a kind of `TransportError`. Over SWIM also `left` (this node has left) or
   * `busy` (too many calls are waiting). From `Reachability` also `circuit_open` (recent calls failed, so this one was
   * not sent). From `streams` also `no_streams` (the peer accepts none).
   */
  kind: Schema.String,
  /**
   * Why the peer refused, if it did. `no_answer`: nothing there serves this call. `internal`: the handler ran and
   * failed. Over heartbeats it is any `RefusalReason`; over SWIM also `busy`, `not_me`, `unknown_caller`, `left`,
   * `too_large` or `malformed`.
   */
  reason: Schema.optionalKey(Schema.Literals([...RefusalReason.literals, ...callRefusals])),
  detail: Schema.String
}) {
  override get message(): string {
    return `call ${this.name} to ${this.peer} failed (${this.kind}): ${this.detail}`
  }
}

/** Describes one request to one peer. */
export interface Question {
  /** Selects the peer's handler; see `PayloadName`. */
  readonly name: string
  readonly payload: Schema.Json
  /** How long to wait for the response. */
  readonly timeout: Duration.Input
  /** Largest reply in bytes that is read. Default 64 KiB. */
  readonly replyBytesMax?: number | undefined
  /** The response may take long, so the call must not use a connection that heartbeats need. Default false. */
  readonly isSlow?: boolean | undefined
}

/**
 * Long-lived, encrypted connections between members, separate from the membership traffic. The code that receives a
 * stream must destroy it.
 */
export interface PeerStreams {
  /** The same object for all memberships that share a port. */
  readonly port: StreamPort
  /**
   * The key that protects the membership now, or undefined if there is none. A stream is as trustworthy as the key that
   * it was opened with.
   */
  readonly keyId: () => number | undefined
  /** Opens a stream to a peer, within 4 s. Fails with `CallFailed`; nothing is retried. */
  readonly connect: (peer: NodeId) => Effect.Effect<Duplex, CallFailed>
  /** Accepts the streams that peers open, until the scope closes. Dies if they are already being accepted. */
  readonly accept: (
    onStream: (stream: Duplex, origin: { readonly from: NodeId; readonly keyId: number | undefined }) => void
  ) => Effect.Effect<void, never, Scope.Scope>
}

/** Sends a request to one member, and returns its response. */
export class PeerCalls extends Context.Service<
  PeerCalls,
  {
    /** The name of the cluster, as the option `cluster` of its membership gives it. */
    readonly cluster?: string | undefined
    /** Where the peer is reached now, or undefined when no address is known. */
    addressOf(peer: NodeId): Effect.Effect<string | undefined>
    /** Calls a peer and returns its response. Fails with `CallFailed`; nothing is retried. */
    call(peer: NodeId, question: Question): Effect.Effect<Schema.Json, CallFailed>
    /** Handles calls of this name until the scope closes. Dies if the name is taken. */
    answer(
      name: string,
      handler: (from: NodeId, payload: Schema.Json) => Effect.Effect<Schema.Json>
    ): Effect.Effect<void, never, Scope.Scope>
    /**
     * Like `answer`, but leaves the name free. It gets only the calls that no handler of `answer` and no earlier
     * default takes.
     */
    readonly answerByDefault: (
      name: string,
      handler: (from: NodeId, payload: Schema.Json) => Effect.Effect<Schema.Json>
    ) => Effect.Effect<void, never, Scope.Scope>
    /** Present when the transport can carry streams. */
    readonly streams?: PeerStreams
  }
>()("@coterie/membership/PeerCalls") {}
