/**
 * The port for the leader's note: a small text that each leader passes on to the next, for state that must outlive a
 * leader.
 *
 * A confirmed text is never lost. An unconfirmed text is either what the next leader finds, or it never appears again.
 */
import { Context, Effect, Exit, Fiber, Layer, Ref, type Scope, Semaphore, type Stream, SubscriptionRef } from "effect"

import { LeaderLease, LeadershipLost } from "../leadership/LeaderLease.ts"

/** The note as one leader has opened it. */
export interface OpenNote {
  /** The current text, then every later one; a slow reader sees only the latest. Empty until a text is written. */
  readonly texts: Stream.Stream<string>
  /**
   * Replaces the text with the result of `next`, and returns it once it is confirmed. An unchanged text is not written.
   * Changes run one at a time, and each completes even if its caller is interrupted. Fails with `LeadershipLost` if
   * leadership ends first; only the next leader then finds out whether the change took effect. A text has at most 32768
   * bytes in UTF-8.
   */
  change<E>(next: (text: string) => Effect.Effect<string, E>): Effect.Effect<string, E | LeadershipLost>
}

type Opening = Effect.Effect<OpenNote, LeadershipLost, LeaderLease | Scope.Scope>

/** Stores a small text that only the leader changes, and that the next leader reads. */
export class LeaderNote extends Context.Service<
  LeaderNote,
  {
    /**
     * Opens the note for the calling work's leadership, inside `whileLeader`, and waits until the text is known. The
     * election must have fencing tokens.
     */
    readonly open: Opening
    /**
     * Starts a separate note for this name, until the scope closes. Every node must do so. A `LeaderDocument` uses it
     * where it is defined, as in an agent.
     */
    readonly named?: ((name: string) => Effect.Effect<{ readonly open: Opening }, never, Scope.Scope>) | undefined
  }
>()("@coterie/election/LeaderNote") {
  /** An in-memory note that is lost when the process ends, for tests and for a single node. */
  static readonly layerMemory: Layer.Layer<LeaderNote> = Layer.effect(
    LeaderNote,
    Effect.map(Ref.make(""), (kept) => ({
      open: Effect.gen(function* () {
        const { check } = yield* LeaderLease
        return yield* makeOpenNote("memory", yield* Ref.get(kept), (text) => Effect.andThen(check, Ref.set(kept, text)))
      })
    }))
  )
}

/**
 * Makes the open note for leader `self`, starting from the text that it found. `write` returns once a text is
 * confirmed.
 */
export const makeOpenNote = Effect.fnUntraced(function* (
  self: string,
  found: string,
  write: (text: string) => Effect.Effect<void, LeadershipLost>
) {
  const { term } = yield* LeaderLease
  const scope = yield* Effect.scope
  const text = yield* SubscriptionRef.make(found)
  const mutex = yield* Semaphore.make(1)
  const change = Effect.fnUntraced(function* <E>(next: (text: string) => Effect.Effect<string, E>) {
    const before = yield* SubscriptionRef.get(text)
    const after = yield* next(before)
    if (after === before) return after
    yield* write(after)
    yield* SubscriptionRef.set(text, after)
    return after
  }, mutex.withPermits(1))
  return {
    texts: SubscriptionRef.changes(text),
    change: (next) =>
      Effect.forkIn(change(next), scope).pipe(
        Effect.flatMap(Fiber.await),
        // With the scope ends the leadership.
        Effect.flatMap((exit) =>
          Exit.hasInterrupts(exit) ? new LeadershipLost({ node: self, term, leader: undefined }) : exit
        )
      )
  } satisfies OpenNote
})
