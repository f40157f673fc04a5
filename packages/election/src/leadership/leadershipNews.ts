/** Publishes who leads, for the elections by lease. The term never falls, and each change is published once. */
import type { NodeId } from "@coterie/membership"
import { Effect, PubSub, Stream } from "effect"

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
  const events = yield* PubSub.sliding<undefined>({ capacity: 1, replay: 1 })
  let published: Leadership | undefined
  return {
    /** Takes the leadership after every event, changed or not. */
    announce: (leadership: Leadership): Effect.Effect<void> =>
      Effect.suspend(() => {
        const isNews = published === undefined || !isSame(published, leadership)
        published = leadership
        const happened = PubSub.publish(events, undefined)
        return isNews ? Effect.andThen(PubSub.publish(latest, leadership), happened) : happened
      }),
    changes: Stream.changesWith(Stream.fromPubSub(latest), isSame),
    /** Waits until this holds after an event. */
    until: (holds: Effect.Effect<boolean>): Effect.Effect<void> =>
      Stream.fromPubSub(events).pipe(
        Stream.filterEffect(() => holds),
        Stream.runHead,
        Effect.asVoid
      )
  }
})

const isSame = (one: Leadership, other: Leadership): boolean => one.leader === other.leader && one.term === other.term
