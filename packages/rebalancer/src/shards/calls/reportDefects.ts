import { type Cause, Effect } from "effect"

/** Tells the fiber's `ErrorReporter`s of a cause that has a defect. It never fails, even if a reporter throws. */
export const reportDefects = (cause: Cause.Cause<unknown>): Effect.Effect<void> =>
  Effect.asVoid(Effect.exit(Effect.withErrorReporting(Effect.failCause(cause), { defectsOnly: true })))
