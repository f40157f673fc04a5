/** Throws text at the SQL console's parser, and bytes at its listener's framing. */
import { isDeepStrictEqual } from "node:util"

import { type Draw, drawFrom } from "@coterie/tools-trials/harness/randomNumbers"

import type * as Framing from "../../../../packages/node-agent/src/features/sql/core/framing.ts"
import type * as Messages from "../../../../packages/node-agent/src/features/sql/core/messages.ts"
import type * as Rewrite from "../../../../packages/node-agent/src/features/sql/core/rewrite.ts"
import type * as Tokens from "../../../../packages/node-agent/src/features/sql/core/tokens.ts"
import { mutate, noise } from "./mutate.ts"
import type { FuzzOptions, FuzzReport } from "./swimFuzz.ts"

/** The package does not export these cores. */
const core = (name: string): Promise<unknown> =>
  import(new URL(`../../../../packages/node-agent/src/features/sql/core/${name}.ts`, import.meta.url).href)

const { encodeMessages, int32, makeFramer } = (await core("framing")) as typeof Framing
const { openingOf, protocolVersion, queryIn, stringsMessage } = (await core("messages")) as typeof Messages
const { rewrite } = (await core("rewrite")) as typeof Rewrite
const { charactersIn, splitStatements } = (await core("tokens")) as typeof Tokens

const statements = [
  "SHOW RANGES",
  "show routing for $1",
  "SHOW /* a /* b */ */ SCHEMA VERSION",
  "DRAIN NODE IF EXISTS 'it''s; --'",
  'UNDRAIN NODE "N;\'1"',
  "PIN GROUP IF NOT EXISTS E'a\\';' TO NODE n2",
  "PIN SHARD 3 OF $x$ro$$oms$x$ TO 'n1'",
  "UNPIN SLOT IF EXISTS 5 -- why\n",
  "PAUSE FOR INTERVAL '2h'",
  "RESUME",
  "SET LOCAL coterie.read_consistency TO 'strong'",
  "COPY members (id, zone) TO STDOUT",
  "SELECT '😀; DRAIN NODE n1', $$;$$",
  "BEGIN"
] as const

/** `decoded` counts the texts that the parser accepts. */
export const fuzzSqlParser = (options: FuzzOptions): FuzzReport =>
  fuzz(options, freshQuery, (bytes) => checkQuery(bytes.toString()))

/** `decoded` counts the streams that the listener reads to their end. */
export const fuzzSqlFraming = (options: FuzzOptions): FuzzReport => fuzz(options, freshStream, checkStream)

const fuzz = (
  { onProgress, packets, seed }: FuzzOptions,
  fresh: (draw: Draw) => Buffer,
  check: (bytes: Buffer, draw: Draw) => boolean
): FuzzReport => {
  const draw = drawFrom(seed)
  let decoded = 0
  for (let count = 1; count <= packets; count += 1) {
    const kind = draw.below(10)
    const bytes = Buffer.from(
      kind === 0 ? noise(draw) : kind < 3 ? fresh(draw) : mutate(draw, fresh(draw), fresh(draw))
    )
    try {
      if (check(bytes, draw)) decoded += 1
    } catch (cause) {
      const detail = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause)
      return { packets: count, decoded, failure: { detail, hex: bytes.toString("hex") } }
    }
    if (count % 100_000 === 0) onProgress?.(count)
  }
  return { packets, decoded, failure: undefined }
}

const promise = (holds: boolean, what: string): void => {
  if (!holds) throw new Error(`broken promise: ${what}`)
}

const freshQuery = (draw: Draw): Buffer =>
  Buffer.from(
    Array.from({ length: 1 + draw.below(3) }, () => draw.pick(statements)).join(draw.pick([";", " ;\n", ";;"]))
  )

const checkLevel = (level: string) => (level === "strong" ? undefined : "no level")

const checkQuery = (text: string): boolean => {
  const rewritten = rewrite(text, checkLevel)
  const isInText = (position: number) => position >= 1 && position <= charactersIn(text) + 1
  if ("code" in rewritten) {
    promise(rewritten.code !== "42601" || isInText(rewritten.position ?? 0), "a syntax error points into the text")
    return false
  }
  promise(
    splitStatements(rewritten.text).length === splitStatements(text).length,
    "no name becomes a statement, or swallows one"
  )
  const again = rewrite(rewritten.text, checkLevel)
  promise("text" in again && again.text === rewritten.text, "none of the console's statements is left for PostgreSQL")
  const end = charactersIn(rewritten.text) + 1
  promise(
    [1, Math.ceil(end / 2), end].map(rewritten.originalPosition).every(isInText),
    "every position has one in the client's text"
  )
  return true
}

const freshStream = (draw: Draw): Buffer => {
  const settings = stringsMessage("", "user", "a", "options", "-c a=b\\ c --d=e", "_pq_.x", "", "").body
  const messages = Array.from({ length: draw.below(4) }, () =>
    draw.pick([
      stringsMessage("Q", draw.pick(statements)),
      stringsMessage("P", "name", draw.pick(statements), "", ""),
      stringsMessage("S")
    ])
  )
  return encodeMessages([
    { type: "", body: Buffer.concat([int32(protocolVersion + draw.below(3)), settings]) },
    ...messages
  ])
}

const bytesMax = 200

/** Reads as the listener does, with the bytes arriving in chunks of these sizes. */
const readStream = (bytes: Buffer, chunkBytes: () => number) => {
  const framer = makeFramer()
  const messages: Array<Framing.Message> = []
  for (let at = 0; at < bytes.length;) {
    framer.push(bytes.subarray(at, (at += chunkBytes())))
    for (;;) {
      const next = framer.next({ types: messages.length === 0 ? "" : "QPS", bytesMax })
      if (next === undefined) break
      if ("code" in next) return { messages, problem: next }
      messages.push(next)
    }
  }
  return { messages, problem: undefined }
}

const checkStream = (bytes: Buffer, draw: Draw): boolean => {
  const whole = readStream(bytes, () => bytes.length)
  const { messages, problem } = whole
  promise(
    isDeepStrictEqual(
      whole,
      readStream(bytes, () => 1 + draw.below(20))
    ),
    "the size of the chunks does not matter"
  )
  const read = encodeMessages(messages)
  promise(read.equals(bytes.subarray(0, read.length)), "the messages are the bytes that were sent")
  promise(
    messages.every(({ body }) => body.length <= bytesMax),
    "no message is over the limit"
  )
  promise(problem !== undefined || bytes.length - read.length < 5 + bytesMax, "no more than one message is held back")
  if (messages[0] !== undefined) openingOf(messages[0])
  for (const query of messages.map(queryIn))
    promise(
      query === undefined || queryIn(query.withText("other"))?.text === "other",
      "the text of a query can be replaced"
    )
  return problem === undefined && read.length === bytes.length
}
