/**
 * Caches the other agents' observations until one of them signals a change, the members change, or this agent sees a
 * change itself.
 */
import { type Membership, monotonicMillis, type PeerCalls } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect, Latch, Random, Stream } from "effect"

import { freshMillis, isBlank, keptMillis } from "../core/watchPace.ts"
import type { AgentObservation } from "./Observation.ts"
import { requestObservations, hintCall, replicasBeside, type wishes } from "./peerObservations.ts"

type Observations = ReadonlyArray<AgentObservation>

/** Listens for news until the scope closes. */
export const makeObservationCache = Effect.fnUntraced(function* (
  calls: PeerCalls["Service"],
  membership: Membership["Service"]
) {
  const places = new Map<string, ReadonlyArray<string>>()
  const refusals = new Map<string, string>()
  let failures: ReadonlyMap<string, string> = new Map()
  let kept: { readonly observations: Observations; readonly untilMillis: number } | undefined
  let newsCount = 0
  const unread = Latch.makeUnsafe()

  const ask = Effect.fnUntraced(function* (age: keyof typeof wishes) {
    const newsBefore = newsCount
    const { asked, refusing, observations, ...found } = yield* requestObservations(calls, membership, age)
    failures = found.failures
    refusals.clear()
    for (const { id, refusal } of refusing) refusals.set(id, refusal)
    for (const observation of observations) places.set(observation.agent, replicasBeside(observation))
    const untilMillis = (yield* monotonicMillis) + keptMillis(observations, asked, yield* Random.next)
    // A hint may overtake the answer that it outdates.
    kept = newsCount === newsBefore ? { observations, untilMillis } : undefined
    return observations
  })
  const { forget: forgetFresh, get: fresh } = yield* makeSteadyCache(ask("fresh"), freshMillis)
  const noteNews = Effect.suspend(() => {
    newsCount += 1
    kept = undefined
    return Effect.andThen(forgetFresh, unread.open)
  })

  const keptNow = Effect.map(monotonicMillis, (nowMillis) =>
    kept !== undefined && nowMillis < kept.untilMillis ? kept.observations : undefined
  )
  // A later `fresh` must not be older than this.
  const lastPolls = Effect.andThen(forgetFresh, ask("lastPoll"))
  const askUnlessBlank = Effect.fnUntraced(function* (known: Observations) {
    const blank = known.filter(isBlank)
    const except = new Set(blank.map(({ agent }) => agent))
    const { asked, observations, ...found } = yield* requestObservations(calls, membership, "fresh", except)
    failures = found.failures
    if (observations.length < asked) yield* noteNews
    return [...observations, ...blank]
  })

  yield* hintCall.serve(calls, () => noteNews)
  yield* Effect.forkScoped(
    Stream.runForEach(membership.changes, () => noteNews),
    { startImmediately: true }
  )
  return {
    /** Asks now, whatever is kept, for what each agent has read last. */
    lastPolls,
    /** At most 1 s old. */
    fresh,
    /** Asks only after news, or when the kept observations have expired. */
    known: Effect.flatMap(keptNow, (known) => (known === undefined ? lastPolls : Effect.succeed(known))),
    /** Like `fresh`, but blank observations are taken as they are kept. */
    freshUnlessBlank: Effect.flatMap(keptNow, (known) => (known === undefined ? fresh : askUnlessBlank(known))),
    /** The replicas beside each agent when it was heard last. */
    places,
    /** Why agents refused this one when they were asked last. */
    refusals,
    /** Why agents gave no observation when they were asked last. */
    failures: () => failures,
    noteNews,
    /** Waits until there has been news since it last returned. */
    nextNews: Effect.asVoid(Effect.andThen(unread.await, unread.close))
  }
})
