/** A client that sends any bytes, and reads responses without Node's parser. Each character of its strings is one byte. */
import { connect, type Socket } from "node:net"
import { setTimeout as sleep } from "node:timers/promises"

import { digest } from "../../support/observedServer.ts"

/** Polls often, since a comparison waits thousands of times. */
export const soon = async (condition: () => boolean | Promise<boolean>) => {
  for (const deadline = Date.now() + 30_000; !(await condition()); await sleep(2))
    if (Date.now() > deadline) throw new Error(`never: ${String(condition)}`)
}

/** The body at the start of `text`, and what follows it. `rest` is undefined while the body is incomplete. */
const readChunks = (text: string) => {
  let body = ""
  let at = 0
  for (let lineEnd = text.indexOf("\r\n"); lineEnd >= 0; lineEnd = text.indexOf("\r\n", at)) {
    const size = Number.parseInt(text.slice(at, lineEnd), 16)
    const end = size === 0 ? text.indexOf("\r\n\r\n", lineEnd) : -1
    if (end >= 0) return { body, trailers: text.slice(lineEnd, end), rest: text.slice(end + 4) }
    if (size === 0) break
    body += text.slice(lineEnd + 2, lineEnd + 2 + size)
    at = lineEnd + size + 4
  }
  return { body }
}

const readBody = (head: string, text: string, method: string) => {
  if (head.startsWith("HTTP/1.1 101")) return { body: text }
  if (method === "HEAD" || /^\S+ (1..|204|304)/.test(head)) return { body: "", rest: text }
  if (/^transfer-encoding: chunked/im.test(head)) return readChunks(text)
  const length = Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? Infinity)
  return { body: text.slice(0, length), rest: text.length < length ? undefined : text.slice(length) }
}

const nameOf = (line: string) => line.split(":")[0].toLowerCase()

/** One connection. */
export class RawClient {
  readonly socket: Socket
  text = ""
  /** Whether the server has ended or reset the connection. */
  isOver = false

  constructor(port: number) {
    this.socket = connect({ port, host: "127.0.0.1", allowHalfOpen: true, noDelay: true })
    this.socket.setEncoding("latin1").on("data", (text: string) => (this.text += text))
    for (const event of ["end", "error"]) this.socket.on(event, () => (this.isOver = true))
  }

  send(text: string) {
    this.socket.write(text, "latin1")
  }

  /**
   * The responses so far. The order of different headers, the time and the sizes of chunks mean nothing, and are left
   * out.
   */
  responses(method = "GET") {
    const found = []
    for (let text = this.text; text.includes("\r\n\r\n");) {
      const head = text.slice(0, text.indexOf("\r\n\r\n"))
      const { body, rest, trailers } = readBody(head, text.slice(head.length + 4), method)
      const [status, ...headers] = head.replace(/^Date: .*/m, "Date: now").split("\r\n")
      headers.sort((one, other) => nameOf(one).localeCompare(nameOf(other)))
      found.push({
        status,
        headers,
        body: digest(Buffer.from(body, "latin1")),
        trailers,
        isWhole: rest !== undefined
      })
      text = rest ?? ""
    }
    return found
  }

  /** Waits for a whole final response, or for the end of the connection. */
  answered(method?: string) {
    return soon(() => this.isOver || this.responses(method).some(({ isWhole, status }) => isWhole && status[9] !== "1"))
  }
}
