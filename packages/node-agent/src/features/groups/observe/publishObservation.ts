/**
 * Polls the groups beside this agent, and holds the reading for all features. The other agents request it, and get a
 * hint when it changes.
 */
import { monotonicMillis, type PeerCalls } from "@coterie/membership"
import { makeChangeHints } from "@coterie/membership/internal/changeHints"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Duration, Effect } from "effect"

import { backgroundAgeMillis, freshMillis, gistOf, readingRestMillis } from "../core/watchPace.ts"
import type { HandOver } from "../history/LeaderChange.ts"
import type { AgentObservation, RejectedPeer } from "./Observation.ts"
import { hintCall, observationCall, wishes } from "./peerObservations.ts"

/** What the observation is made of. */
export interface PublishOptions {
  readonly calls: PeerCalls["Service"]
  readonly readEngine: Effect.Effect<AgentObservation>
  readonly outsiders: Effect.Effect<ReadonlyArray<RejectedPeer>>
  readonly handOvers: Effect.Effect<ReadonlyArray<HandOver>>
  readonly onChange: Effect.Effect<unknown>
  readonly heartbeat: Duration.Duration
  /** Each group takes requests of its own. */
  readonly isReadSingly: boolean
}

/** Keeps reading the engine and answers the others until the scope closes. */
export const publishObservation = Effect.fnUntraced(function* (parts: PublishOptions) {
  const hints = yield* makeChangeHints(parts.calls, hintCall.name)
  let gist: string | undefined
  let dueMillis = -Infinity
  const heartbeatMillis = Duration.toMillis(parts.heartbeat)
  let size = { groups: 0, isReadSingly: parts.isReadSingly }
  const putOff = ({ groups }: AgentObservation) =>
    Effect.map(monotonicMillis, (nowMillis) => {
      size = { ...size, groups: groups.length }
      dueMillis = nowMillis + readingRestMillis(size, heartbeatMillis)
    })
  const read = Effect.gen(function* () {
    const engine = yield* parts.readEngine
    const outsiders = yield* parts.outsiders
    const observation = outsiders.length === 0 ? engine : { ...engine, outsiders }
    const before = gist
    gist = gistOf(observation)
    if (before !== undefined && before !== gist)
      yield* Effect.uninterruptible(Effect.andThen(hints.send, parts.onChange))
    return observation
  })
  const { expire, forget, get: seen, noOlderThan } = yield* makeSteadyCache(Effect.tap(read, putOff), freshMillis)
  const own = (maxAgeMillis: number) =>
    Effect.zipWith(noOlderThan(maxAgeMillis), parts.handOvers, (observation, handOvers): AgentObservation =>
      handOvers.length === 0 ? observation : { ...observation, handOvers }
    )
  const lastPoll = Effect.suspend(() => own(backgroundAgeMillis(size)))

  yield* observationCall.serve(
    parts.calls,
    Effect.fnUntraced(function* (wish, from) {
      const isPromised = (wish === wishes.fresh || wish === wishes.lastPoll) && hints.promise(from)
      const {
        agent: _agent,
        seenAtMillis,
        ...observation
      } = yield* wish === wishes.lastPoll ? lastPoll : own(freshMillis)
      const ageMs = (yield* monotonicMillis) - seenAtMillis
      return { ...observation, ageMs, hints: isPromised }
    })
  )
  // Every reading puts off the next one, also a reading for a peer's question.
  const readWhenDue = Effect.flatMap(monotonicMillis, (nowMillis) =>
    nowMillis < dueMillis ? Effect.sleep(Math.ceil(dueMillis - nowMillis)) : Effect.flatMap(seen, putOff)
  )
  yield* Effect.forkScoped(Effect.forever(readWhenDue, { disableYield: true }))
  return {
    own,
    /** For a background check, which should cause no reading. */
    lastPoll,
    expireOwn: expire,
    forgetOwn: forget
  }
})
