import { Effect } from "effect"

/** Returns when the signal is aborted; never without one. */
export const untilAborted = (signal: AbortSignal | undefined): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const onAbort = () => resume(Effect.void)
    if (signal?.aborted === true) onAbort()
    signal?.addEventListener("abort", onAbort)
    return Effect.sync(() => signal?.removeEventListener("abort", onAbort))
  })
