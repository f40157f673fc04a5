/** Reads messages from a socket or a pipe, no faster than they are handled. */
import type { Readable } from "node:stream"

import { Effect } from "effect"

import { type Expected, makeFramer, type Message } from "./core/framing.ts"
import { SqlError } from "./SqlError.ts"

/**
 * Returns the next message, or undefined when the stream has ended or broken. Fails with `SqlError` for a message that
 * is not expected.
 */
export const messageReader = (
  stream: Readable
): ((expected: Expected) => Effect.Effect<Message | undefined, SqlError>) => {
  const framer = makeFramer()
  // The socket must stay open for the error that answers a wrong message.
  const chunks: AsyncIterator<Buffer, undefined> = stream.iterator({ destroyOnReturn: false })
  const nextChunk = Effect.promise(() =>
    chunks.next().then(
      ({ value }) => value,
      () => undefined
    )
  )
  return Effect.fnUntraced(function* (expected) {
    for (;;) {
      const found = framer.next(expected)
      if (found !== undefined) return "code" in found ? yield* new SqlError({ problem: found }) : found
      const chunk = yield* nextChunk
      if (chunk === undefined) return undefined
      framer.push(chunk)
    }
  })
}
