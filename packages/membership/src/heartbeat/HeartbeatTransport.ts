/**
 * The port that carries heartbeats: one request to one address, and one reply.
 *
 * A transport deals only with bytes, sizes and addresses. The handler decides who is admitted and what a message means.
 */
import { Context, type Effect, Schema, type Scope } from "effect"

import type { StreamPort } from "../transport/StreamPort.ts"
import type { HeartbeatReply, HeartbeatRequest } from "./HeartbeatMessage.ts"

const TransportFailure = Schema.Literals([
  "bad_address",
  "bad_message",
  "unreachable",
  "timeout",
  "too_large",
  "unreadable"
])
/** Why there was no usable reply: the request was invalid, nothing responded, or the reply was too large or unreadable. */
export type TransportFailure = typeof TransportFailure.Type

/** A request got no usable reply. */
export class TransportError extends Schema.TaggedError<TransportError>()("TransportError", {
  address: Schema.String,
  kind: TransportFailure,
  detail: Schema.String
}) {
  override get message(): string {
    return `no usable reply from ${this.address} (${this.kind}): ${this.detail}`
  }
}

/** Handles one inbound request. It never fails: a refusal is a reply too. */
export type HeartbeatHandler = (request: HeartbeatRequest) => Effect.Effect<HeartbeatReply>

/** Limits of one exchange. */
export interface SendOptions {
  /** Largest reply in bytes that is read. Default 64 KiB. */
  readonly replyBytesMax?: number | undefined
  /** The reply may take long, so the request must not use a connection that heartbeats need. Default false. */
  readonly isSlow?: boolean | undefined
}

/** Carries heartbeats between nodes. */
export class HeartbeatTransport extends Context.Service<
  HeartbeatTransport,
  {
    /**
     * Sends one request and returns the reply, refusals included. Sets no deadline: the caller interrupts, which frees
     * the connection.
     */
    send(
      address: string,
      request: HeartbeatRequest,
      options?: SendOptions
    ): Effect.Effect<HeartbeatReply, TransportError>
    /**
     * Passes every inbound request to the handler until the scope closes. Without a handler, requests are refused as
     * `not_serving`. Dies if a handler is already registered.
     */
    serve(handler: HeartbeatHandler): Effect.Effect<void, never, Scope.Scope>
    /** Long-lived streams at the same address, for `PeerCalls.streams`. */
    readonly streams?: StreamPort | undefined
  }
>()("@coterie/membership/HeartbeatTransport") {}
