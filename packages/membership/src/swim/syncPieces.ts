/**
 * Many entries of a push/pull in pieces, so that neither the event loop nor the memory of a node has to bear them at
 * once.
 */
import { Effect, type Fiber } from "effect"

import type { SyncEntry } from "./core/messages.ts"
import { wireLimits } from "./core/wire/limits.ts"
import type { SyncAnswerPart, SyncPushPart } from "./core/wire/streamCodec.ts"
import type { StreamEnd } from "./seal/streamSeal.ts"
import type { StreamNet } from "./streamNet.ts"
import type { SwimStream } from "./SwimTransport.ts"

/** What is told, and on which stream. */
export interface ManyEntries {
  readonly end: StreamEnd
  readonly stream: SwimStream
  readonly entries: ReadonlyArray<SyncEntry>
  /** Makes messages of some of the entries; at least one, of which the last says so. */
  readonly partsOf: (
    entries: ReadonlyArray<SyncEntry>,
    isFirst: boolean
  ) => ReadonlyArray<SyncAnswerPart | SyncPushPart>
}

/**
 * Writes the entries by 500, at least once; each time in a turn of the event loop of its own, after those before have
 * left this process.
 */
export const writeInPieces = (
  { run }: Pick<StreamNet, "run">,
  { end, entries, partsOf, stream }: ManyEntries
): Fiber.Fiber<void> => {
  const size = wireLimits.entriesPerPart
  const count = Math.max(1, Math.ceil(entries.length / size))
  const writePiece = (index: number) =>
    Effect.callback<void>((resume) => {
      const parts = partsOf(entries.slice(index * size, (index + 1) * size), index === 0)
      const bytes = parts.map((part) => end.seal({ ...part, last: part.last && index === count - 1 }))
      stream.write(Buffer.concat(bytes), () => resume(Effect.void))
    })
  return run(
    Effect.forEach(
      Array.from({ length: count }, (_, index) => index),
      (index) => Effect.andThen(writePiece(index), Effect.yieldNow),
      { discard: true }
    )
  )
}
