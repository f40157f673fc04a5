/** The round trip from this agent to a group's leader, measured when a probe asks for it. */
import type { ConsensusGroups } from "@coterie/election"
import { quantile } from "@coterie/locality/internal/core/quantile"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Duration, Effect } from "effect"

/** The leader and the round trip to it, or why they are not known. */
export type LeaderDistance =
  | { readonly leader: string; readonly rttMillis: number }
  | { readonly leader?: undefined; readonly rttMillis?: undefined; readonly problem: string }

/** The median of three ignores one slow answer. */
const samplesKept = 3

/** A measurement serves all probes for this long. */
const maxAge = Duration.seconds(1)

const timeout = Duration.millis(1500)

/** Returns the effect that measures, at most once in `maxAge`. */
export const makeLeaderDistance = (
  engine: ConsensusGroups["Service"],
  group: string
): Effect.Effect<Effect.Effect<LeaderDistance>> => {
  let latest: { readonly leader: string; readonly samples: ReadonlyArray<number> } | undefined
  const measure = Effect.gen(function* () {
    const { leader, self } = yield* engine.status(group)
    if (leader === undefined) return { problem: "the group has no leader" }
    const millis = leader === self ? 0 : Duration.toMillis(yield* engine.probe(group, leader))
    const samples = [...(latest?.leader === leader ? latest.samples : []), millis].slice(-samplesKept)
    latest = { leader, samples }
    return {
      leader,
      rttMillis: quantile(
        samples.toSorted((a, b) => a - b),
        0.5
      )
    }
  }).pipe(
    Effect.catch(({ reason }) => Effect.succeed({ problem: reason.message })),
    Effect.timeoutOrElse({
      duration: timeout,
      orElse: () => Effect.succeed({ problem: `no answer from the leader within ${Duration.toMillis(timeout)} ms` })
    })
  )
  return Effect.map(makeSteadyCache<LeaderDistance, never, never>(measure, maxAge), ({ get }) => get)
}
