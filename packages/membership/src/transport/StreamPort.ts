/**
 * Long-lived TLS streams on a transport's existing port, for traffic that must not delay heartbeats and probes.
 *
 * A port knows no members. It accepts a stream only with an expected ticket, and each ticket only once.
 */
import type { Duplex } from "node:stream"

import type { Effect } from "effect"

/** What both ends of one stream have agreed on. */
export interface StreamTicket {
  /** Random, and sent in plain text. */
  readonly id: string
  /** The pre-shared key of TLS, 32 bytes. */
  readonly key: Uint8Array
}

/** The streams of one port. The receiver of a stream must listen for its errors and destroy it. */
export interface StreamPort {
  /**
   * Opens a stream to the port at this address, which expects the ticket. Fails with the reason, in a clause. Sets no
   * deadline.
   */
  connect(address: string, ticket: StreamTicket): Effect.Effect<Duplex, string>
  /** Hands over the stream that comes with this ticket. The ticket expires after 10 s. */
  expect(ticket: StreamTicket, onStream: (stream: Duplex) => void): void
}
