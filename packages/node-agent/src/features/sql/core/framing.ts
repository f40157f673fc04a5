/** Cuts a stream of bytes into the messages of PostgreSQL's protocol: a type, a length and a body. */
import { type SqlProblem, sqlState } from "./SqlProblem.ts"

/** A message. The first ones of a client have no type on the wire; theirs is the empty string. */
export interface Message {
  readonly type: string
  readonly body: Buffer
}

/** What may come next. */
export interface Expected {
  /** The types that are allowed, one character each; empty for a message without a type. By default, any. */
  readonly types?: string
  /** Maximum size of the body. */
  readonly bytesMax: number
}

/** Collects bytes until they make a message. */
export interface Framer {
  push(chunk: Buffer): void
  /**
   * The next message; undefined until it is complete. A wrong header is reported at once, and the stream is of no use
   * after it.
   */
  next(expected: Expected): Message | SqlProblem | undefined
}

export const makeFramer = (): Framer => {
  let head: Buffer = Buffer.alloc(0)
  /** Joined to `head` only when needed, so that a large message is copied once. */
  let tail: Array<Buffer> = []
  let size = 0
  const has = (bytes: number): boolean => {
    if (size < bytes) return false
    if (head.length < bytes) [head, tail] = [Buffer.concat([head, ...tail]), []]
    return true
  }
  return {
    push(chunk) {
      tail.push(chunk)
      size += chunk.length
    },
    next({ bytesMax, types }) {
      const headerBytes = types === "" ? 4 : 5
      if (!has(headerBytes)) return undefined
      const type = head.toString("latin1", 0, headerBytes - 4)
      const bytes = head.readUInt32BE(headerBytes - 4) - 4
      if (types?.includes(type) === false) return violation(`unexpected message of type ${JSON.stringify(type)}`)
      if (bytes < 0) return violation("invalid length of a message")
      if (bytes > bytesMax) return tooLarge(bytes, bytesMax)
      if (!has(headerBytes + bytes)) return undefined
      const body = head.subarray(headerBytes, headerBytes + bytes)
      head = head.subarray(headerBytes + bytes)
      size -= headerBytes + bytes
      return { type, body }
    }
  }
}

/** Messages as they go on the wire. */
export const encodeMessages = (messages: ReadonlyArray<Message>): Buffer =>
  Buffer.concat(messages.flatMap(({ body, type }) => [Buffer.from(type, "latin1"), int32(body.length + 4), body]))

/** Four bytes, the most significant first. */
export const int32 = (value: number): Buffer => {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}

/** The client does not follow the protocol. */
export const violation = (message: string): SqlProblem => ({ code: sqlState.protocolViolation, message })

/** A message is over the limit. */
export const tooLarge = (bytes: number, bytesMax: number): SqlProblem => ({
  code: sqlState.limitExceeded,
  message: `a message of ${bytes} bytes is too large; the limit is ${bytesMax}`
})
