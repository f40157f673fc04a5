/** The place of the one handler that a transport hands everything to. */
import { Effect, type Scope } from "effect"

/** A place for a handler. */
export interface Serving<Handler> {
  readonly handler: () => Handler | undefined
  /** Makes the handler answer until the scope closes. Dies when there is one already. */
  readonly serve: (handler: Handler) => Effect.Effect<void, never, Scope.Scope>
}

export const makeServing = <Handler>(): Serving<Handler> => {
  let served: Handler | undefined
  return {
    handler: () => served,
    serve: (handler) =>
      Effect.acquireRelease(
        Effect.suspend(() => {
          if (served !== undefined) return Effect.die("this transport is served already")
          served = handler
          return Effect.void
        }),
        () => Effect.sync(() => void (served = undefined))
      )
  }
}
