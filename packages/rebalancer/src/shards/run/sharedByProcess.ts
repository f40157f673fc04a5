/** What all calls of `runShards` in a process share, such as a port. */
import { Effect, Exit, Scope, Semaphore } from "effect"

/** A resource, and the names of the shards that use it. */
interface Shared<A> {
  readonly key: string
  readonly value: A
  readonly scope: Scope.Closeable
  readonly names: Set<string>
}

/**
 * Makes a function that gives shards the resource of a key until their scope closes. The first to ask opens it, and the
 * last to leave closes it. Shards of the same name never share one.
 */
export const sharedByProcess = <A>() => {
  const all = new Set<Shared<A>>()
  const turn = Semaphore.makeUnsafe(1)

  const join = Effect.fnUntraced(function* <E>(key: string, name: string, open: Effect.Effect<A, E, Scope.Scope>) {
    let shared = [...all].find((one) => one.key === key && !one.names.has(name))
    if (shared === undefined) {
      const scope = yield* Scope.make()
      const value = yield* Effect.onError(Scope.provide(open, scope), () => Scope.close(scope, Exit.void))
      shared = { key, value, scope, names: new Set() }
      all.add(shared)
    }
    shared.names.add(name)
    return shared
  })

  const leave = Effect.fnUntraced(function* (shared: Shared<A>, name: string) {
    shared.names.delete(name)
    if (shared.names.size > 0) return
    all.delete(shared)
    yield* Scope.close(shared.scope, Exit.void)
  })

  return <E>(key: string, name: string, open: Effect.Effect<A, E, Scope.Scope>): Effect.Effect<A, E, Scope.Scope> =>
    Effect.acquireRelease(turn.withPermit(join(key, name, open)), (shared) =>
      turn.withPermit(leave(shared, name))
    ).pipe(Effect.map(({ value }) => value))
}
