/** A resource that several layers of one process share. */
import { Effect, RcRef, Scope } from "effect"

/** Gives all users of one key the same resource. The first acquires it, and it is released when the scope of the last has closed. */
export const makeSharedResource = <A>() => {
  const known = new WeakMap<object, RcRef.RcRef<A>>()
  return Effect.fnUntraced(function* (key: object, open: Effect.Effect<A, never, Scope.Scope>) {
    // The next user after a release brings its own `open`.
    const acquire = Effect.tap(
      open,
      Effect.addFinalizer(() => Effect.sync(() => known.delete(key)))
    )
    const own = yield* Scope.provide(RcRef.make({ acquire }), yield* Scope.make())
    const shared = known.get(key) ?? own
    known.set(key, shared)
    return yield* RcRef.get(shared)
  })
}
