/** Progress on the standard error output. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { shortDuration } from "../../core/shortDuration.ts"
import { note } from "./output.ts"

/** Time between lines when the output is not a terminal. */
const logMillis = 5000

/** A text that keeps changing. */
export interface ProgressLine {
  readonly show: (text: string) => Effect.Effect<void>
  /** Leaves the last text there. */
  readonly end: Effect.Effect<void>
}

/** On a terminal, overwrites the previous line. Otherwise prints a new line at most every 5 s. */
export const makeProgressLine = (): ProgressLine => {
  const isWatched = process.stderr.isTTY
  let shown = ""
  let shownAt = Number.NEGATIVE_INFINITY
  return {
    show: Effect.fnUntraced(function* (text) {
      const now = yield* monotonicMillis
      if (text === shown || (!isWatched && now - shownAt < logMillis)) return
      shown = text
      shownAt = now
      yield* isWatched ? Effect.sync(() => process.stderr.write(`\r${text}\u001b[K`)) : note(text)
    }),
    end: Effect.sync(() => {
      if (isWatched && shown !== "") process.stderr.write("\n")
    })
  }
}

/** ", about 12s to go"; nothing while that is not known. */
export const toGo = (etaMs: number | undefined): string =>
  etaMs === undefined || etaMs === 0
    ? ""
    : `, about ${shortDuration(1000 * Math.max(1, Math.round(etaMs / 1000)))} to go`
