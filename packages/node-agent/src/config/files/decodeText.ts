/** Text out of the bytes of a file that a person saved, whatever the editor. */
import { isUtf8 } from "node:buffer"

import { getBOMEncoding, legacyHookDecode } from "@exodus/bytes/encoding-lite.js"
import { Result } from "effect"

/** The text without its byte-order mark, or a clause that says why it cannot be decoded. UTF-16 needs a byte-order mark. */
export const decodeText = (bytes: Uint8Array): Result.Result<string, string> => {
  const text = legacyHookDecode(bytes)
  if (text.includes("\0")) return Result.fail("is not text, or is UTF-16 without a byte-order mark; save it as UTF-8")
  if (!text.includes(replacement) || isUtf8(bytes)) return Result.succeed(text)
  const encoding = (getBOMEncoding(bytes) ?? "utf-8").toUpperCase()
  return Result.fail(`is not ${encoding} text at ${placeOf(text)}; save it as UTF-8`)
}

/** What a decoder writes for bytes that it cannot read. */
const replacement = "\ufffd"

const placeOf = (text: string): string => {
  const before = text.slice(0, text.indexOf(replacement)).split(lineBreak)
  return `${before.length}:${(before.at(-1) ?? "").length + 1}`
}

/** Where a line ends on Unix, Windows and old Macs. */
export const lineBreak = /\r\n|\r|\n/
