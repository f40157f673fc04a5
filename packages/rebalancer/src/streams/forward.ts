/** Has the owner of a key serve an HTTP request or an upgrade: a reverse proxy whose connection to the owner is a channel. */
import { type IncomingMessage, type OutgoingMessage, request as httpRequest, ServerResponse } from "node:http"
import type { Socket } from "node:net"
import { type Duplex, pipeline } from "node:stream"

import { Result } from "effect"

import type { Peer } from "../calls/Channel.ts"
import type { Caller } from "../shards/callOwner.ts"
import { ChannelSocket } from "./ChannelSocket.ts"
import { ForwardedSocket } from "./connectionHandler.ts"

/** Forwards what the events `request` and `upgrade` of an HTTP server give. */
export interface Forward {
  (key: string, request: IncomingMessage, response: ServerResponse): void
  (key: string, request: IncomingMessage, socket: Duplex, head: Uint8Array): void
}

/** One request of a client. */
interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly isUpgrade: boolean
}

/** `forward` by a caller. */
export const makeForward =
  (caller: Caller): Forward =>
  (key: string, request: IncomingMessage, target: ServerResponse | Duplex, head?: Uint8Array) => {
    if (target.destroyed) return
    const isUpgrade = !("writeHead" in target)
    if (isUpgrade && head !== undefined) target.unshift(head)
    const exchange = { request, response: isUpgrade ? responseOn(request) : target, isUpgrade }
    const mistake = mistakeIn(key, request)
    if (mistake !== undefined) return refuse(exchange, 500, mistake)

    // No byte goes to an owner before it has taken the connection, so earlier attempts have reached no handler.
    let socket: ChannelSocket | undefined
    const open = (owner: Peer): Peer => {
      socket = new ChannelSocket()
      socket.channel.peer = owner
      queueMicrotask(sendRequest.bind(undefined, exchange, socket))
      return socket.channel
    }
    const abort = caller.call(
      key,
      addressesOf(request.socket),
      { channel: { kind: "connection", open } },
      (result) => {
        if (socket !== undefined) socket.channel.receive({ _tag: "End" })
        else if (Result.isFailure(result))
          refuse(exchange, 503, `no owner took the request: ${result.failure.code}`)
      }
    )
    target.once("close", () => {
      abort()
      socket?.destroy()
    })
  }

const mistakeIn = (key: string, request: IncomingMessage): string | undefined => {
  if (request.httpVersionMajor !== 1) return "forward takes only HTTP/1"
  if (request.readableDidRead)
    return "the body was read before forward; forward first, and parse it at the owner"
  if (request.socket instanceof ForwardedSocket && request.socket.shardKey === key)
    return "the owner forwarded the request again; give serve a server of its own"
  return undefined
}

const addressesOf = (socket: Socket) => {
  const { localAddress, localPort, remoteAddress, remoteFamily, remotePort } = socket
  const addresses = { localAddress, localPort, remoteAddress, remoteFamily, remotePort }
  return "encrypted" in socket ? { ...addresses, encrypted: socket.encrypted } : addresses
}

/** The response to an upgrade that does not happen. The socket then closes: later requests on it may be for other keys. */
const responseOn = (request: IncomingMessage): ServerResponse => {
  const { socket } = request
  const response = new ServerResponse(request)
  response.shouldKeepAlive = false
  response.assignSocket(socket.on("error", ignore))
  socket.on("drain", () => response.emit("drain"))
  return response.once("finish", () => socket.destroySoon())
}

const refuse = ({ request, response }: Exchange, status: number, text: string): void => {
  request.unpipe().resume()
  if (response.headersSent) return
  response.writeHead(status, { "content-type": "text/plain", ...(status === 503 && { "retry-after": "1" }) })
  response.end(`${text}\n`)
}

/** Headers that concern only one connection. The client's own server has answered `expect`. */
const ownToRequest = new Set(["connection", "keep-alive", "upgrade", "expect"])
const ownToResponse = new Set(["connection", "keep-alive", "transfer-encoding"])

/**
 * The headers that pass on. Node throws on `trailer` unless it sends chunks, and decodes a
 * `content-disposition` that follows `content-length` as UTF-8, so the length goes last.
 */
const headersOf = ({ headers, rawHeaders }: IncomingMessage, own: ReadonlySet<string>): Array<string> => {
  const kept = rawHeaders.filter((_, index) => {
    const name = rawHeaders[index - (index % 2)]?.toLowerCase() ?? ""
    return !own.has(name) && name !== "trailer" && name !== "content-length"
  })
  const length = headers["content-length"]
  return length === undefined ? kept : [...kept, "Content-Length", length]
}

/** Node sends every other method in chunks unless it has a length, and servers take chunks for a body. */
const bodilessMethods = new Set(["GET", "HEAD", "DELETE", "OPTIONS", "TRACE"])

const requestHeaders = (request: IncomingMessage): Array<string> => {
  const { headers, httpVersionMinor, method = "GET" } = request
  const hasBody = "content-length" in headers || "transfer-encoding" in headers
  return [
    ...(httpVersionMinor === 0 && headers.host === undefined ? ["Host", ""] : []),
    ...headersOf(request, ownToRequest),
    ...(hasBody || bodilessMethods.has(method) ? [] : ["Content-Length", "0"]),
    "Connection",
    "close"
  ]
}

/** Sends the headers now. `flushHeaders` would encode their bytes as UTF-8 once more. */
const flush = (message: OutgoingMessage): void => void message.write("", "latin1")

const sendRequest = (exchange: Exchange, socket: ChannelSocket): void => {
  const { isUpgrade, request } = exchange
  const { method, rawHeaders, url: path } = request
  const headers = isUpgrade ? rawHeaders : requestHeaders(request)
  const lost = () => refuse(exchange, 502, "the owner closed the connection without a response")
  try {
    const outgoing = httpRequest({ method, path, headers, createConnection: () => socket })
    outgoing.on("error", lost).on("close", () => request.unpipe().resume())
    outgoing.on("response", (incoming) => sendResponse(exchange, incoming))
    if (isUpgrade)
      outgoing.on("upgrade", (incoming, _, head) => tunnel(request.socket, socket, { incoming, head })).end()
    else flush(request.pipe(outgoing))
  } catch {
    refuse(exchange, 400, "the request has a path or a header that cannot be forwarded")
  }
}

const sendResponse = ({ request, response }: Exchange, incoming: IncomingMessage): void => {
  // The public server may have responded by itself, as after a timeout of its own.
  if (response.headersSent) return void incoming.destroy()
  const { statusCode = 502, statusMessage } = incoming
  try {
    response.writeHead(statusCode, statusMessage, headersOf(incoming, ownToResponse))
    if (request.method !== "HEAD" && statusCode !== 204 && statusCode !== 304) flush(response)
  } catch {
    // Node reads status lines that it refuses to write.
    response.destroy()
    return void incoming.destroy()
  }
  incoming.once("end", () => response.addTrailers(incoming.trailersDistinct))
  pipeline(incoming, response, ignore)
}

/** From the owner's "101 Switching Protocols" on, bytes pass both ways. */
const tunnel = (
  client: Socket,
  owner: ChannelSocket,
  { head, incoming }: { readonly incoming: IncomingMessage; readonly head: Uint8Array }
): void => {
  const lines = incoming.rawHeaders.map((text, index) => `${text}${index % 2 === 0 ? ": " : "\r\n"}`)
  client.write(`HTTP/1.1 101 ${incoming.statusMessage}\r\n${lines.join("")}\r\n`, "latin1")
  client.write(head)
  client.once("finish", () => client.destroy())
  client.pipe(owner)
  owner.pipe(client)
}

const ignore = (): void => undefined
