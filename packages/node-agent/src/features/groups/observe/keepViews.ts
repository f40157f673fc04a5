/** Caches the last view of the cluster, and decides whether it is fresh enough for a caller. */
import { monotonicMillis } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect } from "effect"

import type { ClusterView } from "../core/clusterView.ts"
import { freshMillis, placesKeptMillis } from "../core/watchPace.ts"

/**
 * `expireOwn` outdates this agent's observation. It expires with the view, so that one response never shows two
 * different readings.
 */
export const keepViews = Effect.fnUntraced(function* (
  read: Effect.Effect<ClusterView>,
  expireOwn: Effect.Effect<void>
) {
  let groups = 0
  let expiredAtMillis = -Infinity
  const counted = Effect.tap(read, (view) => Effect.sync(() => void (groups = view.groups.length)))
  const { expire, forget, get, noOlderThan } = yield* makeSteadyCache(counted, freshMillis)
  return {
    situation: get,
    layout: Effect.suspend(() => noOlderThan(Math.max(freshMillis, placesKeptMillis(groups)))),
    forget,
    noteUserRequest: Effect.flatMap(monotonicMillis, (nowMillis) => {
      if (nowMillis - expiredAtMillis < freshMillis) return Effect.void
      expiredAtMillis = nowMillis
      return Effect.andThen(expireOwn, expire)
    })
  }
})
