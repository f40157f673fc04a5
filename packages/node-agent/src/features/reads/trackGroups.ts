/** One tracker for each group of the engine, as groups come and go. */
import { abilitiesFor, type ConsensusGroups } from "@coterie/election"
import { type TrackedReplica, trackReplica } from "@coterie/locality"
import { Duration, Effect, Exit, Schedule, Scope } from "effect"

import { groupsMax, type ReadsConfig } from "./config.ts"
import { type LeaderDistance, makeLeaderDistance } from "./leaderDistance.ts"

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
