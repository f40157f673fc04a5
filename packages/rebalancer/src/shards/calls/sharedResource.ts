/** A resource that several layers of one process share. */
import type { PeerCalls } from "@coterie/membership"
import { Effect, RcRef, Scope } from "effect"

/**
 * Gives all users of one key the same resource. The first acquires it, and it is released when the scope of the last
 * has closed.
 */
export const makeSharedResource = <A>() => {
  const known = new WeakMap<object, RcRef.RcRef<A>>()
  return Effect.fnUntraced(function* <R>(key: object, open: Effect.Effect<A, never, R>) {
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

/**
 * The key for a resource that answers calls. A node has one handler for each name, but may have several `PeerCalls`:
 * `Reachability.calls` wraps the membership's own, and keeps its `answer`. An inherited method tells nothing, because
 * all instances of a class share it.
 */
export const handlersOf = (calls: PeerCalls["Service"]): object =>
  // oxlint-disable-next-line typescript/unbound-method -- only its identity is used
  Object.hasOwn(calls, "answer") ? calls.answer : calls
