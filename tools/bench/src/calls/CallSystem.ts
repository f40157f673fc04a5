/** What every system in the benchmarks of calls does: it serves one method, and calls it. */
import type { Draw } from "@coterie/tools-trials/harness/randomNumbers"
import type { Schema } from "effect"

/** A request or a reply. The account is the key that routes a call. */
export interface Message {
  readonly account: string
}

export interface Method<Request extends Message = Message, Reply extends Message = Message> {
  readonly request: Schema.Codec<Request, unknown>
  readonly reply: Schema.Codec<Reply, unknown>
  /** Draws a request. `size` is its number of rows, if it has rows. */
  draw(this: void, draw: Draw, account: string, size: number): Request
  /** The handler is async, as most real handlers are. */
  handle(this: void, request: Request): Promise<Reply>
  isReply(this: void, request: Request, reply: Reply): boolean
}

/** Where the two processes meet; each system uses what it needs. */
export interface Place {
  readonly port: number
  readonly folder: string
  /** URL of a PostgreSQL database. */
  readonly database: string
  /** For the peers that are measured with TLS: the owner's key, and its certificate, which is its own authority. */
  readonly tls?: { readonly key: string; readonly cert: string }
}

/** Makes one call. */
export type Call = (question: Message) => Promise<Message>

/** The two ends of a system. Both last until their process is killed. */
export interface CallSystem {
  /** Resolves when a caller may start. `onLost` is called for each shard that this process loses. */
  readonly serve: (place: Place, method: Method, onLost: () => void) => Promise<unknown>
  readonly connect: (place: Place, method: Method) => Promise<Call>
}
