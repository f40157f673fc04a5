/** Publishes who leads, for the elections by lease. The term never falls, and each change is published once. */
import type { NodeId } from "@coterie/membership"
import { Deferred, Effect, Latch, PubSub, Stream } from "effect"

import type { Leadership } from "../Election.ts"

/** Turns a core's view into a `Leadership`. A node that knows no leader keeps the last term that it knew. */
export const makeLeadershipReader = () => {
  let term = 0
  return (known: { readonly holder: NodeId; readonly epoch: number } | undefined): Leadership => {
    term = Math.max(term, known?.epoch ?? 0)
    return { leader: known?.holder, term }
  }
}

/** One node's stream of leadership changes. A slow subscriber gets only the latest. */
export const makeLeadershipNews = Effect.gen(function* () {
  const latest = yield* PubSub.sliding<Leadership>({ capacity: 1, replay: 1 })
  // Each exists only while a fiber waits for it.
  let nextEvent: Latch.Latch | undefined
  let nextChange: Deferred.Deferred<void> | undefined
  let published: Leadership | undefined
  const until = (holds: Effect.Effect<boolean>): Effect.Effect<void> =>
    Effect.suspend(() => {
      const next = (nextEvent ??= Latch.makeUnsafe())
      return Effect.flatMap(holds, (does) => (does ? Effect.void : Effect.andThen(next.await, until(holds))))
    })
  const first = (matches: (leadership: Leadership) => boolean): Effect.Effect<Leadership> =>
    Effect.suspend(() =>
      published !== undefined && matches(published)
        ? Effect.succeed(published)
        : Effect.andThen(Deferred.await((nextChange ??= Deferred.makeUnsafe())), first(matches))
    )
  return {
    /** Takes the leadership after every event, changed or not. */
    announce: (leadership: Leadership): Effect.Effect<void> =>
      Effect.suspend(() => {
        const happened = nextEvent?.open ?? Effect.void
        nextEvent = undefined
        if (published !== undefined && isSame(published, leadership)) return happened
        published = leadership
        const changed = nextChange === undefined ? Effect.void : Deferred.succeed(nextChange, undefined)
        nextChange = undefined
        return PubSub.publish(latest, leadership).pipe(Effect.andThen(changed), Effect.andThen(happened))
      }),
    changes: Stream.changesWith(Stream.fromPubSub(latest), isSame),
    /** Waits until this holds, now or after an event. */
    until,
    /** Waits for a leadership that matches, without the cost of a subscription to `changes`. */
    first
  }
})

const isSame = (one: Leadership, other: Leadership): boolean => one.leader === other.leader && one.term === other.term
