/**
 * Has the owner of a key serve an HTTP request or an upgrade: a reverse proxy whose connection to the owner is a
 * channel.
 */
import type { IncomingMessage, ServerResponse } from "node:http"
import type { Duplex } from "node:stream"

import type { Caller } from "../calls/callOwner.ts"
import { describeThrown } from "../calls/values.ts"
import { Exchange } from "./Exchange.ts"
import { ForwardedSocket } from "./ForwardedSocket.ts"
import { headOf, type RequestHead } from "./writeRequest.ts"
import { hasContinued, refuse, responseOn } from "./writeResponse.ts"

/**
 * Forwards what the events `request` and `upgrade` of an HTTP server give, or `checkContinue` and `connect`.
 *
 * Pipelined requests may start in any order. The limits on headers of both servers apply, and the owner's `rawHeaders`
 * lacks the repetitions that Node drops from `headers`. Until the owner has accepted an upgrade, it gets only the
 * request and its body. A refused upgrade closes the connection. If the connection breaks after the response, a body
 * that is still being read fails with `ECONNRESET`.
 */
export interface Forward {
  (key: string, request: IncomingMessage, response: ServerResponse): void
  (key: string, request: IncomingMessage, socket: Duplex, head: Uint8Array): void
}

/** `forward` by a caller. */
export const makeForward =
  (caller: Caller): Forward =>
  (key: string, request: IncomingMessage, target: ServerResponse | Duplex, firstBytes?: Uint8Array) => {
    if (target.destroyed || request.socket.destroyed) return
    const isUpgrade = !("writeHead" in target)
    if (isUpgrade) target.on("error", () => undefined).unshift(firstBytes ?? Buffer.of())
    const response = isUpgrade ? responseOn(request) : target
    const mistake = mistakeIn(key, request)
    if (mistake !== undefined) return refuse(response, 500, mistake)
    let head: RequestHead
    try {
      head = headOf(request, isUpgrade ? [] : settledAtFront(request, response))
    } catch (thrown) {
      return refuse(response, 400, `the request cannot be forwarded: ${describeThrown(thrown)}`)
    }
    new Exchange(caller, { key, head, request, response, upgrade: isUpgrade ? target : undefined }).send()
  }

const mistakeIn = (key: string, request: IncomingMessage): string | undefined => {
  if (request.httpVersionMajor !== 1) return "forward takes only HTTP/1"
  if (request.readableDidRead) return "the body was read before forward; forward first, and parse it at the owner"
  if (request.socket instanceof ForwardedSocket && request.socket.shardKey === key)
    return "the owner forwarded the request again; give serve a server of its own"
  return undefined
}

/**
 * The headers that the owner must not act on: an upgrade that the front's server has declined, and an expectation that
 * it has answered.
 */
const settledAtFront = ({ headers }: IncomingMessage, response: ServerResponse): ReadonlyArray<string> => [
  ...(/upgrade/i.test(headers.connection ?? "") ? ["upgrade"] : []),
  ...(hasContinued(response) ? ["expect"] : [])
]
