/** Text out of the bytes of a file that a person saved, whatever the editor. */
import { isUtf8 } from "node:buffer"

import { Result } from "effect"

/** The text without its byte-order mark, or a clause that says why it cannot be decoded. UTF-16 needs a byte-order mark. */
export const decodeText = (bytes: Uint8Array): Result.Result<string, string> => {
  const wide = wideEncoding(bytes)
  const text = new TextDecoder(wide ?? "utf-8").decode(bytes)
  if (text.includes("\0")) return Result.fail("is not text, or is UTF-16 without a byte-order mark; save it as UTF-8")
  const isRight = wide === undefined ? isUtf8(bytes) : !text.includes(replacement)
  return isRight
    ? Result.succeed(text)
    : Result.fail(`is not ${wide ?? "UTF-8"} text at ${placeOf(text)}; save it as UTF-8`)
}

export const wideEncoding = ([first, second]: Uint8Array): "UTF-16LE" | "UTF-16BE" | undefined => {
  if (first === 0xff && second === 0xfe) return "UTF-16LE"
  return first === 0xfe && second === 0xff ? "UTF-16BE" : undefined
}

/** What a decoder writes for bytes that it cannot read. */
const replacement = "\ufffd"

const placeOf = (text: string): string => {
  const before = text.slice(0, text.indexOf(replacement)).split(lineBreak)
  return `${before.length}:${(before.at(-1) ?? "").length + 1}`
}

/** Where a line ends on Unix, Windows and old Macs. */
export const lineBreak = /\r\n|\r|\n/
