/**
 * The question and the answer of the call that carries a forwarded connection. The front is the process that the client
 * is connected to.
 */

/** What the front tells the owner. */
export interface ConnectionQuestion {
  /** The addresses are those of the client's own socket. */
  readonly localAddress?: string | undefined
  readonly localFamily?: string | undefined
  readonly localPort?: number | undefined
  readonly remoteAddress?: string | undefined
  readonly remoteFamily?: string | undefined
  readonly remotePort?: number | undefined
  readonly encrypted?: unknown
  /** Whether the front would send the request again after `unanswered`. */
  readonly isRepeatable?: boolean
}

/**
 * How the owner's socket closed.
 *
 * - null: all that was written has been sent.
 * - `cut`: it was destroyed with bytes unsent.
 * - `unfinished`: all that was written has been sent, but the shard left before the response had ended.
 * - `unanswered`: the shard is leaving, and gave up a repeatable request before its response began.
 */
export type ConnectionAnswer = null | "cut" | "unfinished" | "unanswered"
