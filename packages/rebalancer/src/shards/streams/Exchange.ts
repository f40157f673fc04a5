/** One forwarded request at the front, from the call to its owner until the channel closes. */
import { type ClientRequest, type IncomingMessage, request as httpRequest, type ServerResponse } from "node:http"
import type { Socket } from "node:net"
import type { Duplex } from "node:stream"
import { finished } from "node:stream"
import { clearTimeout, setImmediate, setTimeout } from "node:timers"

import { Result } from "effect"

import type { Caller, CallResult } from "../calls/callOwner.ts"
import type { Peer } from "../calls/Channel.ts"
import { ChannelSocket } from "./ChannelSocket.ts"
import type { ConnectionAnswer, ConnectionQuestion } from "./connectionMessages.ts"
import { watchClient } from "./watchClient.ts"
import { type RequestHead, writeBody } from "./writeRequest.ts"
import { hangUp, refuse, responseHead, writeInterim, writeResponse } from "./writeResponse.ts"

/** What `forward` was given. */
interface Forwarded {
  readonly key: string
  readonly head: RequestHead
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** For an upgrade: the client's bytes that follow the body. */
  readonly upgrade: Duplex | undefined
}

/** The owner closes when its handler is done. A handler that never ends a complete response is told to after this time. */
const lingerMillis = 1000

/** A process that is stopping waits for the response to a repeated request, and this long for its body. */
const repeatedBodyMillis = 1000

/** A request, and its response or tunnel. */
export class Exchange {
  readonly #caller: Caller
  readonly #forwarded: Forwarded
  readonly #client: Socket
  readonly #unwatch: () => void
  #abort: (() => void) | undefined
  /** Set once an owner has taken the connection. No byte is sent before, so earlier attempts have reached no handler. */
  #owner: ChannelSocket | undefined
  /** Set when the channel has closed. */
  #outcome: "closed" | "lost" | undefined
  /** Whether the channel closed before the owner had finished. */
  #isCut = false
  #isRequestSent = false
  #reply: "awaited" | "begun" | "ended" | "tunnel" = "awaited"
  #linger: NodeJS.Timeout | undefined
  /** Set once the request has been repeated. */
  #releaseStop: (() => void) | undefined

  constructor(caller: Caller, forwarded: Forwarded) {
    this.#caller = caller
    this.#forwarded = forwarded
    this.#client = forwarded.request.socket
    this.#unwatch = watchClient(this.#client, {
      onEnd: () => {
        // A TLS socket would end itself, and the response would be lost.
        if (forwarded.upgrade === undefined) this.#client.allowHalfOpen = true
        this.#endWhenDone()
      },
      onClose: () => this.#onClientClosed()
    })
    // The front may respond by itself, or end the owner's response halfway, as after a timeout of its own.
    forwarded.response.once("finish", () => this.#reply !== "ended" && this.#abort?.())
  }

  /** Calls the owner that is known now. */
  send(): void {
    const { head, key } = this.#forwarded
    const isRepeatable = (head.method === "GET" || head.method === "HEAD") && head.body === 0
    const channel = { kind: "connection", open: (owner: Peer) => this.#open(owner) } as const
    this.#abort = this.#caller.call<ConnectionAnswer>(
      key,
      { ...addressesOf(this.#client), isRepeatable } satisfies ConnectionQuestion,
      { channel },
      (result) => this.#onChannelClosed(result)
    )
  }

  #open(peer: Peer): Peer {
    const owner = (this.#owner = new ChannelSocket())
    owner.channel.peer = peer
    // Not at once: the listeners of the user's request must not run inside the connection that all channels share.
    queueMicrotask(() => this.#owner === owner && this.#relay(owner))
    return owner.channel
  }

  #relay(owner: ChannelSocket): void {
    const { head, request, response, upgrade } = this.#forwarded
    const parser = responseParser(head, owner)
    parser.on("error", (error) => this.#owner === owner && this.#onNoResponse(error))
    parser.on("information", (interim) => writeInterim(interim, response))
    parser.on("response", (incoming) => this.#onResponse(incoming, owner))
    const onSent = (): void => {
      this.#isRequestSent = true
      this.#endWhenDone()
    }
    owner.cork()
    owner.write(head.text, "latin1")
    // Until the owner has agreed, its server would take the bytes after the body for a request that the front has not seen.
    if (upgrade !== undefined)
      parser.on(
        head.method === "CONNECT" ? "connect" : "upgrade",
        (incoming: IncomingMessage, _: unknown, first: Buffer) => {
          this.#tunnel(incoming, first, owner)
          if (this.#isRequestSent) upgrade.pipe(owner)
          else request.once("end", () => upgrade.pipe(owner))
        }
      )
    writeBody(request, head, owner, onSent)
    owner.uncork()
  }

  #onResponse(incoming: IncomingMessage, owner: ChannelSocket): void {
    const { request, response } = this.#forwarded
    if (response.headersSent) return this.#abort?.()
    this.#begin("begun")
    writeResponse(incoming, response, () => this.#isCut)
    incoming.once("end", () => {
      this.#reply = "ended"
      this.#endWhenDone()
    })
    // The client must learn that the rest of its body goes nowhere. An owner in this process can close before Node has marked a body complete.
    const closeIfUploading = () => request.complete || finished(response, () => this.#client.destroySoon())
    owner.once("end", () => request.complete || setImmediate(closeIfUploading))
  }

  /** From the owner's "101 Switching Protocols" on, bytes pass both ways. */
  #tunnel(incoming: IncomingMessage, first: Buffer, owner: ChannelSocket): void {
    this.#begin("tunnel")
    this.#client.write(responseHead(incoming), "latin1")
    this.#client.write(first)
    owner.pipe(this.#client)
    if (this.#outcome !== undefined) closeAfterLastByte(this.#client)
  }

  #begin(reply: "begun" | "tunnel"): void {
    this.#reply = reply
    if (this.#releaseStop !== undefined) setTimeout(this.#releaseStop, repeatedBodyMillis).unref()
  }

  /** A handler that closes its socket closes the client's, as on a plain server. */
  #onNoResponse({ code }: NodeJS.ErrnoException): void {
    const { response } = this.#forwarded
    if (this.#reply !== "awaited") return hangUp(response)
    if (response.headersSent) return
    if (code?.startsWith("HPE_") === true) refuse(response, 502, "the owner's response is not valid HTTP")
    else if (this.#outcome === "lost") refuse(response, 502, "the owner was lost before it responded")
    else hangUp(response)
  }

  /** Passes on a client's half-close, behind its request. */
  #endWhenDone(): void {
    if (!this.#isRequestSent || this.#outcome !== undefined || this.#reply === "tunnel") return
    if (this.#client.readableEnded) this.#owner?.end()
    else if (this.#reply === "ended") this.#linger ??= setTimeout(() => this.#owner?.end(), lingerMillis).unref()
  }

  /** A client that has sent and received everything may go while the owner is still reading. */
  #onClientClosed(): void {
    const { request, upgrade } = this.#forwarded
    const isDone =
      upgrade !== undefined
        ? this.#reply === "tunnel" && this.#client.readableEnded && this.#client.writableFinished
        : this.#reply === "ended" && request.complete
    if (!isDone) this.#abort?.()
  }

  #onChannelClosed(result: CallResult<ConnectionAnswer>): void {
    const answer = Result.getOrUndefined(result)
    if (answer === "unanswered") return this.#repeat()
    const { response } = this.#forwarded
    this.#outcome = Result.isSuccess(result) ? "closed" : "lost"
    this.#isCut = answer !== null
    this.#unwatch()
    clearTimeout(this.#linger)
    if (this.#releaseStop !== undefined) setImmediate(this.#releaseStop)
    this.#owner?.closeChannel()
    if (this.#owner === undefined && Result.isFailure(result))
      refuse(response, 503, `no owner took the request: ${result.failure.code}`)
    if (this.#reply === "tunnel") closeAfterLastByte(this.#client)
    // A client that has stopped reading would never get to the end.
    if (answer === "cut") hangUp(response)
  }

  /** Needs no limit: each repetition takes a move of the shard, and a client that is still waiting. */
  #repeat(): void {
    this.#owner?.destroy()
    this.#owner = undefined
    this.#isRequestSent = false
    this.#releaseStop ??= this.#caller.holdStop()
    this.send()
  }
}

const addressesOf = (socket: Socket): ConnectionQuestion => {
  const { localAddress, localFamily, localPort, remoteAddress, remoteFamily, remotePort } = socket
  const addresses = { localAddress, localFamily, localPort, remoteAddress, remoteFamily, remotePort }
  return "encrypted" in socket ? { ...addresses, encrypted: socket.encrypted } : addresses
}

/** Node's client, of which only the parser is used. It is never ended, so it writes nothing. */
const responseParser = ({ method }: RequestHead, owner: ChannelSocket): ClientRequest => {
  const parser = httpRequest({
    method,
    setHost: false,
    maxHeaderSize: 1024 * 1024,
    createConnection: () => owner
  })
  parser.maxHeadersCount = 0
  // Else it would close the socket at the end of the response, though the body of the request may still be on its way.
  return parser.on("response", ({ headers }) => {
    parser.shouldKeepAlive = !/\bclose\b/i.test(headers.connection ?? "")
  })
}

const closeAfterLastByte = (client: Socket): void => void finished(client, { readable: false }, () => client.destroy())
