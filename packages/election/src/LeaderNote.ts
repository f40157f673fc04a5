/**
 * The port to a small text that leaders hand to one another: what must outlive the leader that wrote it.
 *
 * A text that was confirmed is never lost. One that was not confirmed is either what the next leader finds, or never comes up again.
 */
import {
  Context,
  Effect,
  Exit,
  Fiber,
  Layer,
  Ref,
  type Scope,
  Semaphore,
  type Stream,
  SubscriptionRef
} from "effect"

import { LeaderLease, LeadershipLost } from "./LeaderLease.ts"

/** The note in the hands of one leader. */
export interface OpenNote {
  /** The text that counts, then every later one; a slow reader sees the latest only. Empty until one is written. */
  readonly texts: Stream.Stream<string>
  /**
   * Replaces the text by what `next` makes of it, and returns that once it is confirmed; the same text is not written. One change after the other,
   * each to its end even when its caller gives up. Fails with `LeadershipLost` when leadership ends first: whether the change counts is then for
   * the next leader to find. A text has at most 32768 bytes in UTF-8.
   */
  change<E>(next: (text: string) => Effect.Effect<string, E>): Effect.Effect<string, E | LeadershipLost>
}

/** The leader's note. */
export class LeaderNote extends Context.Service<
  LeaderNote,
  {
    /** Opens the note for the leadership of the work that asks, in `whileLeader`; waits until the text is known. The election must have fencing tokens. */
    readonly open: Effect.Effect<OpenNote, LeadershipLost, LeaderLease | Scope.Scope>
  }
>()("@coterie/election/LeaderNote") {
  /** A note in this process, forgotten with it: for tests and for a single node. */
  static readonly layerMemory: Layer.Layer<LeaderNote> = Layer.effect(
    LeaderNote,
    Effect.map(Ref.make(""), (kept) => ({
      open: Effect.gen(function* () {
        const { check } = yield* LeaderLease
        return yield* makeOpenNote("memory", yield* Ref.get(kept), (text) =>
          Effect.andThen(check, Ref.set(kept, text))
        )
      })
    }))
  )
}

/** The note of node `self` as leader, which has found this text; `write` returns once a text is confirmed. */
export const makeOpenNote = Effect.fnUntraced(function* (
  self: string,
  found: string,
  write: (text: string) => Effect.Effect<void, LeadershipLost>
) {
  const { term } = yield* LeaderLease
  const scope = yield* Effect.scope
  const text = yield* SubscriptionRef.make(found)
  const turn = yield* Semaphore.make(1)
  const change = Effect.fnUntraced(function* <E>(next: (text: string) => Effect.Effect<string, E>) {
    const before = yield* SubscriptionRef.get(text)
    const after = yield* next(before)
    if (after === before) return after
    yield* write(after)
    yield* SubscriptionRef.set(text, after)
    return after
  }, turn.withPermits(1))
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
