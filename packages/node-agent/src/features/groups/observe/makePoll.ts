/**
 * Polls the engine's groups. Each agent reads the engine node beside it and answers the others' requests, and every
 * agent combines those observations. Agents without this feature are left out.
 */
import { monotonicMillis } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect } from "effect"

import type { ClusterView, Freshness } from "../../../engines/EngineHealth.ts"
import { healthsIn, viewGroups } from "../../../engines/groups/core/polledGroups.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { transfersIn } from "../core/leaderChanges.ts"
import { freshMillis } from "../core/watchPace.ts"
import { makeRecentTransfers } from "../transfer/recentTransfers.ts"
import { type LocalEngine, pollLocalNode } from "./ownObservation.ts"
import { type Asking, followPeers } from "./peerObservations.ts"
import { answerProbes, askUnknown } from "./probeReplicas.ts"

export type Poll = Effect.Success<ReturnType<typeof makePoll>>

/** Answers the peers until the scope closes. */
export const makePoll = Effect.fnUntraced(function* (local: LocalEngine) {
  const { calls } = yield* PeerNetwork
  const transfers = makeRecentTransfers()
  const peers = yield* followPeers
  const own = yield* pollLocalNode(local, transfers.recent, peers.noteNews)
  yield* answerProbes(calls, local.engine)

  const collect = Effect.fnUntraced(function* (asking: Asking) {
    const [first, others] = yield* Effect.all(
      [asking === "afterNews" ? own.lastPoll : own.get, peers.collect(asking)],
      { concurrency: 2 }
    )
    const observations = [first, ...others.observations]
    const told = healthsIn(observations)
    const asTold = viewGroups(observations, told)
    const found = yield* askUnknown({ calls, groups: local.engine }, observations, asTold)
    const groups = found.length === 0 ? asTold : viewGroups(observations, new Map([...found, ...told]))
    return { ...others, observations, groups }
  })
  const { expire, forget, read, update } = yield* keepViews(collect, own.expire)
  return {
    read,
    update,
    nextNews: peers.nextNews,
    own: own.noOlderThan,
    /** This agent's observation, for a user who may have just changed something. */
    ownNow: Effect.andThen(expire, own.get),
    /** Makes the next poll read the local engine node again. */
    forget: Effect.andThen(own.forget, forget),
    handovers: {
      note: transfers.note,
      own: transfers.recent,
      all: Effect.map(Effect.all([peers.lastPolls, own.lastPoll, transfers.recent]), ([others, ours, handOvers]) =>
        [...others, { ...ours, handOvers }].flatMap(transfersIn)
      )
    }
  }
})

/**
 * Decides whether the last poll is fresh enough for a caller. `expireOwn` outdates this agent's observation. It expires
 * with the poll, so that one response never shows two different readings.
 */
export const keepViews = Effect.fnUntraced(function* (
  collect: (asking: Asking) => Effect.Effect<ClusterView>,
  expireOwn: Effect.Effect<void>
) {
  let begun = 0
  let last: { readonly number: number; readonly view: ClusterView } | undefined
  let expiredAtMillis = -Infinity
  const take = Effect.fnUntraced(function* (asking: Asking) {
    const number = ++begun
    const view = yield* collect(asking)
    // A poll that waited for a hung agent may end after a later one.
    if (number > (last?.number ?? 0)) last = { number, view }
    return view
  })
  const recent = yield* makeSteadyCache(take("withEngine"), freshMillis)
  const { get: first } = yield* makeSteadyCache(take("afterNews"), 0)
  const expire = Effect.flatMap(monotonicMillis, (nowMillis) => {
    if (nowMillis - expiredAtMillis < freshMillis) return Effect.void
    expiredAtMillis = nowMillis
    return Effect.andThen(expireOwn, recent.expire)
  })
  return {
    read: Effect.fnUntraced(function* ({ isThorough, maxAge }: Freshness = {}) {
      if (isThorough === true) return yield* take("all")
      if (maxAge === "any") return last?.view ?? (yield* first)
      if (maxAge === "now") yield* expire
      return yield* recent.get
    }),
    /** The background watch's poll, which keeps the last one up to date. At rest it asks no other agent. */
    update: take("afterNews"),
    expire,
    forget: recent.forget
  }
})
