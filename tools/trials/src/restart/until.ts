import { pollUntil } from "@coterie/tools-engines"
import { Effect } from "effect"

/** Waits for a condition, for five minutes at most. */
export const until = (what: string, holds: () => Promise<boolean> | boolean): Effect.Effect<void> =>
  Effect.promise((signal) =>
    pollUntil(async () => ((await holds()) ? undefined : what), {
      timeoutMillis: 300_000,
      intervalMillis: 20,
      signal
    })
  )
