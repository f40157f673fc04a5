/** A text as a stream of SWIM seals it, written as a JSON string: every message in plain text is a JSON object. */
import { Result } from "effect"

import { callPartsOf } from "../swim/core/wire/streamCodec.ts"
import type { StreamEnd } from "../swim/seal/streamSeal.ts"

/** The maximum size in bytes of a text of this size once it is encrypted. */
export const sealedBytesMax = (bytes: number): number => Math.ceil((bytes * 4) / 3) + 1024

/** Whether the body may be a sealed text. */
export const isSealed = (body: string): boolean => body.startsWith('"')

/** The text, sealed. */
export const sealText = (stream: StreamEnd, text: string): string => {
  const sealed = callPartsOf(Buffer.from(text)).map((part) => stream.seal(part))
  return `"${Buffer.concat(sealed).toString("base64")}"`
}

/** The text that was sealed, or in a clause why there is none. */
export const openText = (stream: StreamEnd, body: string): Result.Result<string, string> => {
  if (!isSealed(body)) return Result.fail("it is not authenticated; give all nodes the cluster's keys")
  const messages = stream.receive(Buffer.from(body.slice(1, -1), "base64"))
  if ("_tag" in messages) return Result.fail(`it failed authentication (${messages.reason}): ${messages.detail}`)
  const parts = messages.flatMap((message) => (message._tag === "CallPart" ? [message] : []))
  return parts.length === messages.length && parts.at(-1)?.last === true
    ? Result.succeed(Buffer.concat(parts.map(({ bytes }) => bytes)).toString())
    : Result.fail("a part of it is missing")
}
