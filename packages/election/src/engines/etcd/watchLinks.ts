/**
 * Counts the heartbeats between followers whose probes of each other have failed. A cluster without such a history is
 * not asked.
 */
import { Duration, Effect } from "effect"

import type { WatchedLink } from "../raft/RaftSurvey.ts"
import type { EtcdRunning, EtcdView } from "./core/EtcdFacts.ts"
import { doubtfulLinks, heartbeatMillis, missesHeartbeats, type Samples } from "./core/silentLinks.ts"
import { type Caller, readMetrics } from "./peerPort.ts"

const pauseMillis = 0.53 * heartbeatMillis

/** Takes about 2 s. A link is left out if the metrics of one end were not read in time. */
export const watchLinks = Effect.fnUntraced(function* (
  caller: Caller,
  view: EtcdView,
  timeout: Duration.Duration
): Effect.fn.Return<ReadonlyArray<WatchedLink>> {
  const links = doubtfulLinks(view)
  const samples = new Map(
    yield* Effect.forEach(
      new Set(links.flat()),
      (member) => Effect.map(sample(caller, member, timeout), (taken) => [member, taken] as const),
      { concurrency: "unbounded" }
    )
  )
  const misses = (member: EtcdRunning, { id }: EtcdRunning) => {
    const taken = samples.get(member)
    const peers = view.running.filter((other) => member.last.links.get(other.id) === "up").length
    return taken && missesHeartbeats(taken, id, peers)
  }
  return links.flatMap(([one, other]): ReadonlyArray<WatchedLink> => {
    const ends = new Set([misses(one, other), misses(other, one)])
    return ends.has(undefined) ? [] : [{ ids: [one.id, other.id], isUp: ends.has(false) }]
  })
})

const sample = Effect.fnUntraced(
  function* (caller: Caller, { id, origin }: EtcdRunning, _timeout: Duration.Duration) {
    // Two samples must be less than one heartbeat apart.
    const read = readMetrics(caller, origin, Duration.millis(Math.floor((heartbeatMillis - pauseMillis) / 2)))
    const later = Effect.delay(read, pauseMillis)
    const first = yield* read
    const middle = yield* later
    const last = yield* later
    const samples: Samples | undefined = first && middle && last && [first, middle, last]
    // A load balancer may pass each request to another member.
    return samples?.every((metrics) => metrics.id === id) === true ? samples : undefined
  },
  (sampling, _caller, _member, timeout) => Effect.timeout(sampling, timeout),
  Effect.orElseSucceed(() => undefined)
)
