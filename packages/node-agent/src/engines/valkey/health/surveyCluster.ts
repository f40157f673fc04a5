/** Surveys a Valkey or Redis Cluster, twice if once leaves a doubt. */
import {
  type ClusterUnreachable,
  type ValkeySurvey,
  withoutUnreadFields
} from "@coterie/rebalancer/engine/valkey"
import { Duration, Effect } from "effect"

import { isInDoubt } from "./core/clusterReading.ts"
import type { Survey } from "./core/clusterView.ts"

/** A replica tries to reach its primary once a second, so the second survey sees the errors of at least one try. */
const gap = Duration.millis(1200)

/** Returns within `timeout`, and as soon as all servers have answered if the cluster is well. */
export const surveyCluster = Effect.fnUntraced(function* (
  surveys: ValkeySurvey["Service"],
  timeout: Duration.Duration,
  countsKeys?: boolean
): Effect.fn.Return<Survey, ClusterUnreachable> {
  const take = (time: Duration.Duration) =>
    Effect.map(surveys.take(time, { countsKeys }), withoutUnreadFields)
  const [took, earlier] = yield* Effect.timed(take(timeout))
  const left = Duration.subtract(timeout, Duration.sum(took, gap))
  if (!Duration.isGreaterThan(left, took) || !isInDoubt(earlier)) return earlier
  const later = yield* take(left).pipe(
    Effect.delay(gap),
    Effect.orElseSucceed(() => undefined)
  )
  // It had less time, so its timeouts prove nothing.
  return later === undefined || later.servers.some(({ failure }) => failure?.cause === "timedOut")
    ? earlier
    : { ...later, earlier }
})
