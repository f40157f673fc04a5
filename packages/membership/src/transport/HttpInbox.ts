/** The port through which an existing HTTP server hands over heartbeat requests. */
import { Context, Effect } from "effect"

import type { HeartbeatReply } from "../heartbeat/HeartbeatMessage.ts"
import { encodeReply } from "../heartbeat/messageCodec.ts"
import type { HttpAnswer } from "./HttpAnswer.ts"
import type { HttpSeal } from "./httpSeal.ts"
import type { Inbox } from "./inbox.ts"

/** Answers heartbeat requests that an HTTP server received by POST. */
export class HttpInbox extends Context.Service<
  HttpInbox,
  {
    /**
     * Handles the text of one request body. Your server must itself stop reading a body at 64 KiB (`messageBytesMax`),
     * or at `sealedBytesMax(messageBytesMax)` with keys. A longer text is refused with 413.
     */
    handle(body: string): Effect.Effect<HttpAnswer>
  }
>()("@coterie/membership/transport/HttpInbox") {}

/** Answers through an inbox, with the HTTP status that fits each refusal. */
export const handleThrough = (inbox: Inbox, seal: HttpSeal | undefined): HttpInbox["Service"]["handle"] => {
  const handle = (body: string) => Effect.flatMap(inbox.receive(body), toAnswer)
  return seal === undefined
    ? handle
    : (body) =>
        seal
          .answer(body, handle)
          .pipe(Effect.catch((detail) => Effect.flatMap(inbox.refuse("unknown_sender", detail), toAnswer)))
}

/** A reply as status and body. */
export const toAnswer = (reply: HeartbeatReply): Effect.Effect<HttpAnswer> =>
  encodeReply(reply).pipe(
    Effect.map((body) => ({ status: statusOf(reply), body })),
    Effect.orDie
  )

const statusOf = (reply: HeartbeatReply): number => {
  if (reply._tag !== "Refusal") return 200
  switch (reply.reason) {
    case "malformed":
    case "protocol":
      return 400
    case "wrong_cluster":
    case "unknown_sender":
    case "own_id":
      return 403
    case "no_answer":
      return 404
    case "left":
      return 410
    case "too_large":
      return 413
    case "internal":
      return 500
    case "not_serving":
      return 503
  }
}
