/**
 * A listing that answers in time. JetStream waits 4 s for a stream that says nothing before it lists the others, for as
 * long as that stream has no leader: hours, perhaps. The list of groups hardly changes, and whoever asks for it gives
 * up sooner.
 */
import { type Duration, Effect, Fiber, type Scope } from "effect"

export interface SlowList<A, E> {
  /** Lists the groups as they are now; ends within deadlines of its own. */
  readonly list: Effect.Effect<A, E>
  /** What still holds of an earlier list. */
  readonly aged: (list: A) => A
  /** Whether the server answers at all: where it does not, an old list would hide that. */
  readonly isAwake: Effect.Effect<boolean>
  /** How long to wait for a new list when there is an old one. */
  readonly patience: Duration.Input
}

/**
 * One listing runs at a time, to its end, for all who ask meanwhile. Who has waited for `patience` gets the last list,
 * if there is one.
 */
export const makeCachedListing = <A, E>({
  aged,
  isAwake,
  list,
  patience
}: SlowList<A, E>): Effect.Effect<Effect.Effect<A, E>, never, Scope.Scope> =>
  Effect.map(Effect.scope, (scope) => {
    let last: A | undefined
    let running: Fiber.Fiber<A, E> | undefined
    const listing = Effect.tap(list, (found) => Effect.sync(() => (last = found)))
    const joined = Effect.suspend(() =>
      running !== undefined && running.pollUnsafe() === undefined
        ? Effect.succeed(running)
        : Effect.tap(Effect.forkIn(listing, scope), (fiber) => Effect.sync(() => (running = fiber)))
    )
    const old = Effect.sleep(patience).pipe(
      Effect.andThen(isAwake),
      Effect.flatMap((awake) => (awake && last !== undefined ? Effect.succeed(aged(last)) : Effect.never))
    )
    return Effect.flatMap(joined, (fiber) => Effect.raceFirst(Fiber.join(fiber), old))
  })
