/** Reads a file whose whole text is a secret. */
import { Effect } from "effect"

import { readBounded } from "./readBounded.ts"

const secretBytesMax = 64 * 1024

/** The secret without the line breaks and blanks at its end, or a clause that says why it cannot be read. */
export const readSecret = (file: string) => Effect.map(readBounded(file, secretBytesMax), (text) => text.trimEnd())
