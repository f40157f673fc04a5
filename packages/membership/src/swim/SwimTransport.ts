/**
 * The network under SWIM: unreliable packets and streams, at one address.
 *
 * Everything is delivered by synchronous calls as it arrives, because a packet must reach the protocol before the timer
 * that checks for it fires.
 */
import { Context, type Effect, Schema, type Scope } from "effect"

import type { StreamPort } from "../transport/StreamPort.ts"

/** A seed's name could not be turned into addresses. */
export class SeedUnresolved extends Schema.TaggedError<SeedUnresolved>()("SeedUnresolved", {
  seed: Schema.String,
  detail: Schema.String
}) {
  override get message(): string {
    return `seed ${this.seed}: ${this.detail}`
  }
}

/** This node's end of a reliable stream to another SWIM node. */
export interface SwimStream {
  /**
   * Writes bytes, in order. `sent` is called later, once they have left this process, and never if the stream breaks
   * first.
   */
  write(bytes: Uint8Array, sent?: () => void): void
  /** Ends the stream after the pending writes. Further data from the other end is discarded. */
  end(): void
  /** Closes the stream immediately. Its handler is not called again. */
  destroy(): void
}

/** Receives a stream's events. It is never called before the call that created the stream has returned. */
export interface SwimStreamHandler {
  onBytes(bytes: Uint8Array): void
  /** The other end has closed, or could not be reached. This is the last call. */
  onClosed(detail: string): void
}

/** Receives incoming packets and streams. */
export interface SwimTransportHandler {
  /** A packet and the address that it came from. */
  onPacket(packet: Uint8Array, from: string): void
  /** Sending a packet to this address failed immediately: there is no route, or nothing listens there. */
  onUnreachable(address: string): void
  /** A peer has opened a stream to this node. Its source address may differ from the one where it receives packets. */
  onStream(stream: SwimStream, from: string): SwimStreamHandler
}

/** Carries the packets and streams of one SWIM node. */
export class SwimTransport extends Context.Service<
  SwimTransport,
  {
    /** Where others reach this node. */
    readonly address: string
    /**
     * Whether a text is an address that this transport can reach, of at most 64 characters. It is used to check the
     * addresses that peers announce.
     */
    isAddress(text: string): boolean
    /** Sends a packet, which may be lost. A packet to an address that fails `isAddress` is dropped. */
    send(address: string, packet: Uint8Array): void
    /** Opens a stream. A failure to connect is reported to the handler. */
    connect(address: string, handler: SwimStreamHandler): SwimStream
    /** Resolves a seed, which may be a name, to its current addresses. There is at least one. */
    resolve(seed: string): Effect.Effect<ReadonlyArray<string>, SeedUnresolved>
    /** Succeeds once the packets that the operating system has received are delivered, as far as that can be known. */
    readonly drain: Effect.Effect<void>
    /**
     * Delivers incoming traffic to the handler until the scope closes. Without a handler, traffic is dropped. Dies if a
     * handler is already registered.
     */
    serve(handler: SwimTransportHandler): Effect.Effect<void, never, Scope.Scope>
    /** Long-lived streams at the same address, for `PeerCalls.streams`. */
    readonly streams?: StreamPort | undefined
  }
>()("@coterie/membership/SwimTransport") {}
