/** Publishes who leads, for the elections by lease. The term never falls, and each change is published once. */
import type { NodeId } from "@coterie/membership"
import { Effect, Latch, PubSub, Stream } from "effect"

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
  let nextEvent = Latch.makeUnsafe()
  let published: Leadership | undefined
  const until = (holds: Effect.Effect<boolean>): Effect.Effect<void> =>
    Effect.suspend(() => {
      const next = nextEvent
      return Effect.flatMap(holds, (does) => (does ? Effect.void : Effect.andThen(next.await, until(holds))))
    })
  return {
    /** Takes the leadership after every event, changed or not. */
    announce: (leadership: Leadership): Effect.Effect<void> =>
      Effect.suspend(() => {
        const isNews = published === undefined || !isSame(published, leadership)
        published = leadership
        const happened = nextEvent.open
        nextEvent = Latch.makeUnsafe()
        return isNews ? Effect.andThen(PubSub.publish(latest, leadership), happened) : happened
      }),
    changes: Stream.changesWith(Stream.fromPubSub(latest), isSame),
    /** Waits until this holds, now or after an event. */
    until
  }
})

const isSame = (one: Leadership, other: Leadership): boolean => one.leader === other.leader && one.term === other.term
