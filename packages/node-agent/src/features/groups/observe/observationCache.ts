/** The observations of the other agents, kept until there is news: a hint of theirs, a change of members, or a change that this agent sees itself. */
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
  let kept: { readonly sights: Observations; readonly untilMillis: number } | undefined
  let newsCount = 0
  const unread = Latch.makeUnsafe()

  const ask = Effect.gen(function* () {
    const newsBefore = newsCount
    const { asked, refusing, sights } = yield* requestObservations(calls, membership)
    refusals.clear()
    for (const { id, refusal } of refusing) refusals.set(id, refusal)
    for (const observation of sights) places.set(observation.agent, replicasBeside(observation))
    const untilMillis = (yield* monotonicMillis) + keptMillis(sights, asked, yield* Random.next)
    // A hint may overtake the answer that it outdates.
    kept = newsCount === newsBefore ? { sights, untilMillis } : undefined
    return sights
  })
  const { forget: forgetFresh, get: fresh } = yield* makeSteadyCache(ask, maxAge)
  const noteNews = Effect.suspend(() => {
    newsCount += 1
    kept = undefined
    return Effect.andThen(forgetFresh, unread.open)
  })

  const withKept = (use: (sights: Observations) => Effect.Effect<Observations>) =>
    Effect.flatMap(monotonicMillis, (nowMillis) =>
      kept !== undefined && nowMillis < kept.untilMillis ? use(kept.sights) : fresh
    )
  const askUnlessBlank = Effect.fnUntraced(function* (known: Observations) {
    const blank = known.filter(isBlank)
    const { asked, sights } = yield* requestObservations(
      calls,
      membership,
      new Set(blank.map(({ agent }) => agent))
    )
    if (sights.length < asked) yield* noteNews
    return [...sights, ...blank]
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
    noteNews,
    /** Waits until there has been news since it last returned. */
    nextNews: Effect.asVoid(Effect.andThen(unread.await, unread.close))
  }
})
