/** Caches the other agents' observations until one of them signals a change, the members change, or this agent sees a change itself. */
import { type Membership, monotonicMillis, type PeerCalls } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import { type Duration, Effect, Latch, Random, Stream } from "effect"

import { isBlank, keptMillis } from "../core/watchPace.ts"
import type { AgentObservation } from "./Observation.ts"
import { requestObservations, hintCall, replicasBeside } from "./peerObservations.ts"

type Observations = ReadonlyArray<AgentObservation>

/** Listens for news until the scope closes. */
export const makeObservationCache = Effect.fnUntraced(function* (
  calls: PeerCalls["Service"],
  membership: Membership["Service"],
  maxAge: Duration.Duration
) {
  const places = new Map<string, ReadonlyArray<string>>()
  const refusals = new Map<string, string>()
  let failures: ReadonlyMap<string, string> = new Map()
  let kept: { readonly observations: Observations; readonly untilMillis: number } | undefined
  let newsCount = 0
  const unread = Latch.makeUnsafe()

  const ask = Effect.gen(function* () {
    const newsBefore = newsCount
    const { asked, refusing, observations, ...found } = yield* requestObservations(calls, membership)
    failures = found.failures
    refusals.clear()
    for (const { id, refusal } of refusing) refusals.set(id, refusal)
    for (const observation of observations) places.set(observation.agent, replicasBeside(observation))
    const untilMillis = (yield* monotonicMillis) + keptMillis(observations, asked, yield* Random.next)
    // A hint may overtake the answer that it outdates.
    kept = newsCount === newsBefore ? { observations, untilMillis } : undefined
    return observations
  })
  const { forget: forgetFresh, get: fresh } = yield* makeSteadyCache(ask, maxAge)
  const noteNews = Effect.suspend(() => {
    newsCount += 1
    kept = undefined
    return Effect.andThen(forgetFresh, unread.open)
  })

  const withKept = (use: (observations: Observations) => Effect.Effect<Observations>) =>
    Effect.flatMap(monotonicMillis, (nowMillis) =>
      kept !== undefined && nowMillis < kept.untilMillis ? use(kept.observations) : fresh
    )
  const askUnlessBlank = Effect.fnUntraced(function* (known: Observations) {
    const blank = known.filter(isBlank)
    const { asked, observations, ...found } = yield* requestObservations(
      calls,
      membership,
      new Set(blank.map(({ agent }) => agent))
    )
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
    /** Asks now, whatever is kept. */
    ask,
    /** At most `maxAge` old. */
    fresh,
    /** Asks only after news, or when the kept observations have expired. */
    known: withKept(Effect.succeed),
    /** Like `fresh`, but blank observations are taken as they are kept. */
    freshUnlessBlank: withKept(askUnlessBlank),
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
