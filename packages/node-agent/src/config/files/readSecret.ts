/** Reads a file whose whole text is a secret. */
import { Effect } from "effect"

import { readBounded } from "./readBounded.ts"

const secretBytesMax = 64 * 1024

/** The secret without its final line break, or a clause that says why it cannot be read. */
export const readSecret = (file: string) =>
  Effect.map(readBounded(file, secretBytesMax), (text) => text.replace(/(\r\n|\r|\n)$/, ""))
