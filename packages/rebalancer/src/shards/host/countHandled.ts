/**
 * Counts the calls, streams and forwarded requests that this process's handlers end, and warns of those that fail. A
 * call or a stream fails if its handler throws or gives a value that cannot be sent; a request, if its listener throws
 * or its status is 500 or above. An error that a kind of shards declares is no failure.
 */
import { type Cause, Effect, Latch } from "effect"

import type { CallCounts } from "../core/messages.ts"
import { showKey } from "../core/showKey.ts"

/** What the handlers of all shards of one name report to. */
export interface HandledCounter {
  /** Since the counter was made. */
  readonly totals: CallCounts
  readonly count: (shard: number, key: string, failure: Cause.Cause<unknown> | undefined) => void
}

/** A broken release fails thousands of calls a second. */
const betweenWarnings = "1 minute"

/** Warns until the scope closes. A warning has the latest failure, and the number of failures since the warning before. */
export const countHandled = Effect.fnUntraced(function* (name: string) {
  const totals = { handled: 0, failed: 0 }
  const hasFailed = Latch.makeUnsafe()
  let latest: { readonly shard: number; readonly key: string; readonly failure: Cause.Cause<unknown> } | undefined
  let warnedOf = 0
  const warn = Effect.suspend(() => {
    const fields = { name, shard: latest?.shard, key: showKey(latest?.key ?? ""), failures: totals.failed - warnedOf }
    warnedOf = totals.failed
    hasFailed.closeUnsafe()
    return Effect.logWarning("a handler failed; this is logged at most once a minute", fields, latest?.failure)
  })
  yield* hasFailed.await.pipe(
    Effect.andThen(warn),
    Effect.andThen(Effect.sleep(betweenWarnings)),
    Effect.forever,
    Effect.forkScoped
  )
  return {
    totals,
    count: (shard, key, failure) => {
      totals.handled++
      if (failure === undefined) return
      totals.failed++
      latest = { shard, key, failure }
      // Not at once: Node loses the error of a request listener that resumes a fiber before it throws.
      queueMicrotask(() => hasFailed.openUnsafe())
    }
  } satisfies HandledCounter
})
