/** How a node that holds votes or a lease says who leads: the term never falls, and every change is told once. */
import type { NodeId } from "@coterie/membership"
import { Effect, PubSub, Stream } from "effect"

import type { Leadership } from "../Election.ts"

/** Makes a leadership of what a core knows. The term of a node that knows no leader is the last that it knew. */
export const makeLeadershipReader = () => {
  let term = 0
  return (known: { readonly holder: NodeId; readonly epoch: number } | undefined): Leadership => {
    term = Math.max(term, known?.epoch ?? 0)
    return { leader: known?.holder, term }
  }
}

/** What one node tells of leadership; a slow listener hears the latest only. */
export const makeLeadershipNews = Effect.gen(function* () {
  const latest = yield* PubSub.sliding<Leadership>({ capacity: 1, replay: 1 })
  const events = yield* PubSub.sliding<undefined>({ capacity: 1, replay: 1 })
  let told: Leadership | undefined
  return {
    /** Takes the leadership after every event, changed or not. */
    announce: (leadership: Leadership): Effect.Effect<void> =>
      Effect.suspend(() => {
        const isNews = told === undefined || !isSame(told, leadership)
        told = leadership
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

const isSame = (one: Leadership, other: Leadership): boolean =>
  one.leader === other.leader && one.term === other.term
