/** One tracker for each group of the engine, as groups come and go. */
import { abilitiesFor, type ConsensusGroups } from "@coterie/election"
import { type TrackedReplica, trackReplica } from "@coterie/locality"
import { quantile } from "@coterie/locality/internal/core/quantile"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Duration, Effect, Exit, Schedule, Scope } from "effect"

import { groupsMax, type ReadsConfig } from "./config.ts"

type Engine = ConsensusGroups["Service"]

export interface TrackedGroup {
  readonly group: string
  readonly replica: TrackedReplica
  /** When tracking began, on the replica's clock. */
  readonly sinceMillis: number
  /** False where the engine chooses the replica that answers a read. */
  readonly isRoutable: boolean
  readonly leaderDistance: Effect.Effect<LeaderDistance>
}

export interface TrackedGroups {
  readonly groups: ReadonlyMap<string, TrackedGroup>
  /** Why no group can be tracked, if so. */
  readonly obstacle: string | undefined
  /** Groups of the engine beyond `groupsMax`. */
  readonly surplus: () => ReadonlyArray<string>
  /** Names in `reads.groups` that the engine does not list. */
  readonly missing: () => ReadonlyArray<string>
}

const listInterval = Duration.seconds(5)

/** How long the start waits for the first list, so that the first probe finds its group. */
const firstListTimeout = Duration.millis(500)

/** Tracks the groups until the scope closes. */
export const trackGroups = Effect.fnUntraced(function* (
  engine: Engine | undefined,
  { groups: chosen, interval }: ReadsConfig["reads"]
): Effect.fn.Return<TrackedGroups, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const groups = new Map<string, TrackedGroup & { readonly scope: Scope.Closeable }>()
  let surplus: ReadonlyArray<string> = []
  let missing: ReadonlyArray<string> = []
  const view = { groups, surplus: () => surplus, missing: () => missing }
  if (engine === undefined) return { ...view, obstacle: "this agent has no engine with groups; set backend.kind" }
  const { confirmed, readable } = engine
  if (confirmed === undefined || readable === undefined) {
    return { ...view, obstacle: `the driver of ${engine.engine} reports no positions` }
  }

  const track = Effect.fnUntraced(function* (group: string) {
    const own = yield* Scope.fork(scope)
    const positions = {
      confirmed: Effect.suspend(() => confirmed(group)),
      readable: Effect.suspend(() => readable(group))
    }
    const replica = yield* Scope.provide(trackReplica({ group, interval, ...positions }), own)
    const leaderDistance = yield* makeLeaderDistance(engine, group)
    const isRoutable = abilitiesFor(engine, group).readsAnyReplica !== true
    groups.set(group, {
      group,
      replica,
      sinceMillis: replica.nowMillis(),
      isRoutable,
      leaderDistance,
      scope: own
    })
  })

  // While the engine lists nothing, the trackers go on, and their ages grow.
  const follow = Effect.gen(function* () {
    // `NAME/*` stands for the groups of an engine that does not list them.
    const listed = new Set((yield* engine.list).filter((group) => !group.endsWith("/*")))
    missing = chosen?.filter((group) => !listed.has(group)) ?? []
    for (const { group, scope: own } of groups.values()) {
      if (listed.has(group)) continue
      groups.delete(group)
      yield* Scope.close(own, Exit.void)
    }
    const added = [...listed].filter((group) => !groups.has(group) && (chosen?.includes(group) ?? true))
    const room = groupsMax - groups.size
    surplus = added.slice(room)
    yield* Effect.uninterruptible(Effect.forEach(added.slice(0, room), track, { discard: true }))
  }).pipe(Effect.ignore)

  yield* Effect.timeoutOption(follow, firstListTimeout)
  yield* Effect.forkScoped(Effect.repeat(follow, Schedule.spaced(listInterval)))
  return { ...view, obstacle: undefined }
})

/** The leader and the round trip to it, or why they are not known. */
type LeaderDistance =
  | { readonly leader: string; readonly rttMillis: number }
  | { readonly leader?: undefined; readonly rttMillis?: undefined; readonly problem: string }

/** The median of three ignores one slow answer. */
const samplesKept = 3

/** A measured distance serves all probes for this long. */
const distanceMaxAge = Duration.seconds(1)

const distanceTimeout = Duration.millis(1500)

/** Returns an effect that measures the round trip to the leader on demand, at most once in `distanceMaxAge`. */
const makeLeaderDistance = (engine: Engine, group: string): Effect.Effect<Effect.Effect<LeaderDistance>> => {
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
      duration: distanceTimeout,
      orElse: () =>
        Effect.succeed({ problem: `no answer from the leader within ${Duration.toMillis(distanceTimeout)} ms` })
    })
  )
  return Effect.map(makeSteadyCache<LeaderDistance, never, never>(measure, distanceMaxAge), ({ get }) => get)
}
