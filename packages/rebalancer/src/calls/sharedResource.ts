/** A resource that several layers of one process share. */
import { Effect, RcRef, Scope } from "effect"

/** Gives all users of one key the same resource. The first acquires it, and it is released when the scope of the last has closed. */
export const makeSharedResource = <A>() => {
  const known = new WeakMap<object, RcRef.RcRef<A>>()
  return (key: object, acquire: Effect.Effect<A, never, Scope.Scope>): Effect.Effect<A, never, Scope.Scope> =>
    Effect.gen(function* () {
      const made = yield* Scope.provide(RcRef.make({ acquire }), yield* Scope.make())
      if (!known.has(key)) known.set(key, made)
      return yield* RcRef.get(known.get(key) ?? made)
    })
}
