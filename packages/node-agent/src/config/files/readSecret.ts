/** Reads a file whose whole text is a secret. */
import { Effect } from "effect"

import { readBounded } from "./readBounded.ts"

const secretBytesMax = 64 * 1024

/** The text without the one line break that editors put at its end, or in one clause why there is none. */
export const readSecret = (file: string) =>
  Effect.map(readBounded(file, secretBytesMax), (text) => text.replace(/(\r\n|\r|\n)$/, ""))
