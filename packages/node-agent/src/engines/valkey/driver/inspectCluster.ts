/** Surveys a Valkey or Redis Cluster, twice if once leaves a doubt. */
import type { MemberSilence } from "@coterie/election"
import { Duration, Effect } from "effect"

import type { Inspection } from "./ClusterSurvey.ts"
import { gapMillis, isInDoubt } from "./core/clusterReading.ts"
import { withoutUnreadFields } from "./core/infoFields.ts"
import type { ClusterUnreachable } from "./readCluster.ts"
import type { ValkeySurvey } from "./ValkeySurvey.ts"

const gap = Duration.millis(gapMillis)

/**
 * Inspects the servers of a cluster, for `clusterReading` to judge. Returns within `timeout`, and as soon as all
 * servers have answered if the cluster is well.
 */
export const inspectCluster = (
  surveys: ValkeySurvey["Service"],
  timeout: Duration.Duration,
  countsKeys?: boolean
): Effect.Effect<Inspection, ClusterUnreachable> =>
  surveyTwice((time) => Effect.map(surveys.take(time, { countsKeys }), withoutUnreadFields), isInDoubt, timeout)

interface AnySurvey {
  readonly servers: ReadonlyArray<{ readonly failure?: MemberSilence | undefined }>
}

/** Takes a second survey if the first leaves a doubt, and there is time. */
export const surveyTwice = Effect.fnUntraced(function* <Survey extends AnySurvey, E>(
  take: (time: Duration.Duration) => Effect.Effect<Survey, E>,
  leavesDoubt: (survey: Survey) => boolean,
  timeout: Duration.Duration
): Effect.fn.Return<Survey & { readonly earlier?: Survey }, E> {
  const [took, earlier] = yield* Effect.timed(take(timeout))
  const left = Duration.subtract(timeout, Duration.sum(took, gap))
  if (!Duration.isGreaterThan(left, took) || !leavesDoubt(earlier)) return earlier
  const later = yield* take(left).pipe(
    Effect.delay(gap),
    Effect.orElseSucceed(() => undefined)
  )
  // It had less time, so its timeouts prove nothing.
  return later === undefined || later.servers.some(({ failure }) => failure?.cause === "timedOut")
    ? earlier
    : { ...later, earlier }
})
