/** What the client gets: the owner's response, or a refusal by the front. */
import { type IncomingMessage, type InformationEvent, ServerResponse } from "node:http"
import { Socket } from "node:net"
import { setImmediate } from "node:timers"

import { headerLines, pairsOf } from "./rawHeaders.ts"

/** The response to an upgrade that does not happen. The socket then closes: later requests on it may be for other keys. */
export const responseOn = (request: IncomingMessage): ServerResponse => {
  const { socket } = request
  const response = new ServerResponse(request).setHeader("Connection", "close")
  response.assignSocket(socket.on("error", () => undefined))
  socket.on("drain", () => response.emit("drain"))
  return response.once("finish", () => socket.destroySoon())
}

/** Responds in place of the owner. */
export const refuse = (response: ServerResponse, status: number, text: string): void => {
  response.req.resume()
  if (response.headersSent) return
  response.writeHead(status, { "content-type": "text/plain", ...(status === 503 && { "retry-after": "1" }) })
  response.end(`${text}\n`)
}

/** Closes the client's connection, after the bytes that Node holds back until the end of this turn. */
export const hangUp = (response: ServerResponse): void =>
  void setImmediate(() => {
    if (response.socket !== null && endsByClosing(response)) reset(response.socket)
    response.destroy()
  })

/**
 * Whether the end of the connection ends the body, as in HTTP/1.0. An ordinary close would then pass a cut response off
 * as complete.
 */
const endsByClosing = (response: ServerResponse): boolean =>
  response.headersSent && hasBody(response) && !response.chunkedEncoding && !response.hasHeader("content-length")

const hasBody = ({ req, statusCode }: ServerResponse): boolean =>
  req.method !== "HEAD" && statusCode !== 204 && statusCode !== 304

const reset = (socket: Socket): void => {
  // TLS has no reset of its own; this is the connection below it.
  const below: unknown = Reflect.get(socket, "_parent")
  const connection = below instanceof Socket ? below : socket
  // A Unix socket has no reset either, and no remote port.
  if (connection.remotePort !== undefined) connection.resetAndDestroy()
}

/**
 * Whether the front's server has answered `Expect: 100-continue`. Node does that itself unless it has a listener for
 * `checkContinue`.
 */
export const hasContinued = (response: ServerResponse): boolean => Reflect.get(response, "_sent100") === true

/** The status line and the headers. Each character is one byte. */
export const responseHead = ({
  rawHeaders,
  statusCode,
  statusMessage
}: Pick<IncomingMessage, "rawHeaders" | "statusCode" | "statusMessage">): string =>
  `HTTP/1.1 ${statusCode} ${statusMessage}\r\n${headerLines(pairsOf(rawHeaders))}\r\n`

/** Passes on a status of 1xx, such as early hints. */
export const writeInterim = (interim: InformationEvent, response: ServerResponse): void => {
  if (response.headersSent) return
  if (interim.statusCode === 100) response.writeContinue()
  else response.socket?.write(responseHead(interim), "latin1")
}

/**
 * Passes on the response as fast as the client reads it. `isCut` says whether the owner's connection closed before the
 * owner had finished.
 */
export const writeResponse = (incoming: IncomingMessage, response: ServerResponse, isCut: () => boolean): void => {
  const { statusCode = 502, statusMessage } = incoming
  incoming.on("error", () => hangUp(response))
  // If the front ends the response itself, the owner's next bytes are an error that would end the process.
  response.on("error", () => undefined)
  try {
    mergeHeaders(incoming, response)
    response.writeHead(statusCode, statusMessage)
  } catch {
    // Node reads status lines that it refuses to write.
    return void response.destroy()
  }
  incoming.pipe(response, { end: false })
  incoming.once("end", () => {
    if (isCut() && endsByClosing(response)) return hangUp(response)
    response.addTrailers(pairsOf(incoming.rawTrailers))
    response.end()
  })
  // Sends the headers now. `flushHeaders` would encode their bytes as UTF-8 once more.
  if (hasBody(response)) response.write("", "latin1")
}

/** Lists that both sides add to. Any other header of the owner replaces the front's. */
const additive = new Set(["set-cookie", "vary"])

const mergeHeaders = ({ headers, rawHeaders }: IncomingMessage, response: ServerResponse): void => {
  const { connection = "keep-alive", "content-length": length } = headers
  // The front decides how long an idle connection lasts; either side may close it.
  const keepsConnection = response.hasHeader("connection") || connection.toLowerCase() === "keep-alive"
  const passes = (name: string): boolean =>
    name !== "keep-alive" && name !== "content-length" && (name !== "connection" || !keepsConnection)
  for (const name of response.getHeaderNames())
    if (name === "content-length" || (name in headers && passes(name) && !additive.has(name)))
      response.removeHeader(name)
  // `appendHeader` would add to the front's own array, which it may also use for other clients.
  for (const name of additive) {
    const values = response.getHeader(name)
    if (Array.isArray(values)) response.setHeader(name, [...values])
  }
  // Without this header or a length, the end of the connection ends the body.
  response.removeHeader("transfer-encoding")
  response.sendDate = false
  for (const [name, value] of pairsOf(rawHeaders)) if (passes(name.toLowerCase())) response.appendHeader(name, value)
  // Last, because Node decodes a `content-disposition` that follows it as UTF-8.
  if (length !== undefined) response.setHeader(nameIn(rawHeaders, "content-length"), length)
}

const nameIn = (rawHeaders: ReadonlyArray<string>, name: string): string =>
  rawHeaders.find((text) => text.toLowerCase() === name) ?? name
