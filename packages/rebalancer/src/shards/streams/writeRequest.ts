/**
 * A client's request as bytes for the owner. Node's client would change its version and add headers, so it is written
 * here.
 */
import { type IncomingMessage, validateHeaderName, validateHeaderValue } from "node:http"
import type { Writable } from "node:stream"

import { headerLines, pairsOf } from "./rawHeaders.ts"

/** A request as it was when `forward` was called. */
export interface RequestHead {
  readonly method: string
  /** The request line and the headers. Each character is one byte. */
  readonly text: string
  /** The length of its body in bytes. */
  readonly body: number | "chunked"
}

/**
 * The head as the front's middleware has left it, without the headers in `leftOut`. Throws when HTTP cannot carry the
 * URL or a header.
 */
export const headOf = (request: IncomingMessage, leftOut: ReadonlyArray<string>): RequestHead => {
  const { httpVersion, method = "GET", url = "/" } = request
  const sent = pairsOf(request.rawHeaders)
  const sentByName = Map.groupBy(sent, ([name]) => name.toLowerCase())
  const joined = (name: string) =>
    sentByName
      .get(name)
      ?.map(([, value]) => value)
      .join(name === "cookie" ? "; " : ", ")
  // A name that middleware wrote in another case comes later, and replaces the client's.
  const current = new Map(Object.entries(request.headers).map(([name, value]) => [name.toLowerCase(), value]))
  for (const name of leftOut) current.delete(name)
  // The body is sent as it arrives, so its framing must stay.
  for (const name of ["content-length", "transfer-encoding"]) current.set(name, joined(name))

  // Unchanged headers keep their order, their case and their repetitions.
  const changed = new Map([...current].filter(([name, value]) => value !== joined(name)))
  const headers = sent.filter(([name]) => current.has(name.toLowerCase()) && !changed.has(name.toLowerCase()))
  for (const [name, values] of changed)
    for (const value of [values ?? []].flat()) {
      validateHeaderName(name)
      validateHeaderValue(name, value)
      headers.push([name, value])
    }
  if (!/^[\w-]+$/.test(method) || !/^[!-\u00FF]+$/.test(url))
    throw new TypeError("its method or URL has characters that must be escaped")
  return {
    method,
    text: `${method} ${url} HTTP/${httpVersion}\r\n${headerLines(headers)}\r\n`,
    body: sentByName.has("transfer-encoding") ? "chunked" : Number(joined("content-length") ?? 0)
  }
}

/** Passes the body on as fast as the owner reads it, and then calls `onSent`. */
export const writeBody = (
  request: IncomingMessage,
  { body }: RequestHead,
  owner: Writable,
  onSent: () => void
): void => {
  if (body === 0) return onSent()
  const write = (bytes: Uint8Array | string): void => {
    if (!owner.writable) return
    owner.cork()
    if (body === "chunked") owner.write(`${Buffer.byteLength(bytes).toString(16)}\r\n`)
    owner.write(bytes)
    if (body === "chunked") owner.write("\r\n")
    owner.uncork()
    if (owner.writableNeedDrain) request.pause()
  }
  const end = (): void => {
    if (body === "chunked" && owner.writable)
      owner.write(`0\r\n${headerLines(pairsOf(request.rawTrailers))}\r\n`, "latin1")
    onSent()
  }
  if (request.readableEnded) return end()
  // All that has arrived is taken at once: when the response ends, Node discards a body that it has never been asked for.
  const arrived: unknown = request.read()
  const resume = () => request.resume()
  owner.on("drain", resume).once("close", resume)
  request.on("data", write).once("end", end).resume()
  if (arrived instanceof Uint8Array || typeof arrived === "string") write(arrived)
}
