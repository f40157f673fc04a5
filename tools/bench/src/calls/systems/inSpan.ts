import { Effect } from "effect"

/** Makes a call as a traced request would. */
export const inSpan = <A, E, R>(call: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withSpan(call, "request", { captureStackTrace: false })
