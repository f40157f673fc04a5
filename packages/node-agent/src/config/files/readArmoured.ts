/** Reads certificates, keys and credentials: text between lines of dashes. */
import { Effect } from "effect"

import { lineBreak } from "./decodeText.ts"
import { readBounded } from "./readBounded.ts"

const armouredBytesMax = 1024 * 1024

/** The text of the file, or a clause that says why it is not an armoured file. */
export const readArmoured = (file: string) =>
  readBounded(file, armouredBytesMax).pipe(
    Effect.filterOrFail(
      (text) => text.includes("-----BEGIN "),
      () => "holds no -----BEGIN line"
    ),
    Effect.map(plainLines)
  )

/** OpenSSL and NATS refuse lines that are indented, or that end otherwise than on Unix. */
export const plainLines = (text: string): string =>
  text
    .split(lineBreak)
    .map((line) => line.trim())
    .filter((line) => line !== "")
    .map((line) => `${line}\n`)
    .join("")
