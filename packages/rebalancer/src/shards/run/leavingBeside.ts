import type { Election } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { type Duration, Effect, Layer, Scope } from "effect"

/**
 * The election, which at its end also tells the others that this process leaves. Neither waits for the other: the
 * goodbye is slow when a member is gone, and the release when the store is. After `lease`, the others have missed this
 * process anyway.
 */
export const leavingBeside = <R>(election: Layer.Layer<Election, never, R>, lease: Duration.Duration) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const { leave } = yield* Membership
      const scope = yield* Effect.acquireRelease(Scope.make(), (own, exit) =>
        Effect.all([Effect.timeoutOption(leave, lease), Scope.close(own, exit)], { concurrency: 2 })
      )
      return yield* Layer.buildWithScope(election, scope)
    })
  )
