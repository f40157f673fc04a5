/**
 * Counts the heartbeats between followers whose probes of each other have failed. A cluster without such a history is
 * not asked, and a link that was found to work is not watched again until a further probe fails.
 */
import { Duration, Effect } from "effect"

import type { WatchedLink } from "../raft/RaftSurvey.ts"
import {
  doubtfulLinks,
  heartbeatMillis,
  joins,
  missesHeartbeats,
  type Samples,
  surplusProbes
} from "./core/deadLinks.ts"
import type { EtcdRunning, EtcdView } from "./core/EtcdFacts.ts"
import { type Caller, readMetrics } from "./peerPort.ts"

const pauseMillis = 0.53 * heartbeatMillis

type Link = readonly [EtcdRunning, EtcdRunning]

/** The counters begin anew with each process. */
const processesOf = (link: Link): string => link.map(({ id, last }) => `${id}@${last.runId}`).join()

/**
 * A failure shifts the probes against the clock, so the surplus then swings by one result of each prober. A link that
 * fails again gains as much every 5 s.
 */
const swing = 2

/** Returns a function that judges the doubtful links of one cluster. */
export const makeWatchLinks = (caller: Caller) => {
  /** For each link that worked, the processes at its ends, and the surplus of probes at that time. */
  const settled = new Map<string, { readonly processes: string; readonly surplus: number }>()
  const isSettled = (link: Link) => {
    const [one, other] = link
    const known = settled.get(`${one.id} ${other.id}`)
    return known?.processes === processesOf(link) && surplusProbes(one, other.id) <= known.surplus + swing
  }
  return Effect.fnUntraced(function* (view: EtcdView, timeout: Duration.Duration) {
    const { known = [], open = [] } = Object.groupBy(doubtfulLinks(view), (link) =>
      isSettled(link) ? "known" : "open"
    )
    const watched = yield* watch(caller, view, open, timeout)
    for (const link of open) {
      const [one, other] = link
      if (watched.some((found) => found.isUp && joins(found, one, other)))
        settled.set(`${one.id} ${other.id}`, { processes: processesOf(link), surplus: surplusProbes(one, other.id) })
    }
    return [...known.map(([one, other]): WatchedLink => ({ ids: [one.id, other.id], isUp: true })), ...watched]
  })
}

/** Takes about 2 s. A link is left out if the metrics of one end were not read in time. */
const watch = Effect.fnUntraced(function* (
  caller: Caller,
  view: EtcdView,
  links: ReadonlyArray<Link>,
  timeout: Duration.Duration
): Effect.fn.Return<ReadonlyArray<WatchedLink>> {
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
