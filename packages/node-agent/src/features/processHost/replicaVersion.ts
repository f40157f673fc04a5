/** Keeps the versions in a replica's record up to date, and compares a program with them before a start. */
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect } from "effect"

import { seriesOf } from "../../core/releases.ts"
import { Refused } from "../../hosting/replicaFailure.ts"
import { versionProblem } from "./core/versionProblem.ts"
import { profileNameOf, type Runnable } from "./profiles.ts"
import { readVersion } from "./programVersions.ts"
import type { HostParts, ReplicaHome } from "./replicaHome.ts"

/** Fails if the profile's program does not fit. `peers` are those that the replica is about to join. */
export const checkVersion = Effect.fnUntraced(function* (
  { engine: { versions } }: HostParts,
  home: ReplicaHome,
  { engineVersion: program, skipVersionCheck }: Runnable,
  peers: ReadonlyArray<string> = []
) {
  const { engineVersion: last, groupVersion, url } = home.record()
  if (versions === undefined || program === undefined || skipVersionCheck === true) return
  if (last !== undefined && seriesOf(last) === seriesOf(program)) return
  const group = (yield* versions.ofGroup?.([url, ...peers]) ?? Effect.undefined) ?? groupVersion
  const accepted = versions.accepts(program, peers.length > 0 ? "join" : "restart")
  const problem = versionProblem({ program, accepted, last, group })
  const key = `replicas.profiles.${profileNameOf(home.record())}.skipVersionCheck`
  if (problem !== undefined) return yield* new Refused({ message: `${problem}, or set ${key}` })
})

/** A new program counts once it has stayed up. If it has failed to start, the way back to the earlier one stays open. */
export const settleUpgrade = Effect.fnUntraced(function* (home: ReplicaHome, hasStayedUp: boolean) {
  const { upgradedFrom } = home.record()
  if (upgradedFrom !== undefined)
    yield* home.save({ upgradedFrom: undefined, ...(!hasStayedUp && { engineVersion: upgradedFrom }) })
})

/** Returns what to repeat while the replica runs. Its group cannot be asked through it once it is down. */
export const followVersions = Effect.fnUntraced(function* ({ engine }: HostParts, home: ReplicaHome) {
  // A stored record may lack the version, and the program's file may have been replaced since.
  const ofProcess = yield* Effect.cached(
    Effect.suspend(() => readVersion(engine, `/proc/${home.record().process?.pid}/exe`))
  )
  const follow = Effect.gen(function* () {
    const before = home.record()
    const engineVersion = before.engineVersion ?? (yield* ofProcess)
    if (engineVersion === undefined || seriesOf(engineVersion) === before.groupVersion) return
    const groupVersion = (yield* engine.versions?.ofGroup?.([before.url]) ?? Effect.undefined) ?? before.groupVersion
    if (engineVersion !== before.engineVersion || groupVersion !== before.groupVersion)
      yield* home.save({ engineVersion, groupVersion })
  })
  return (yield* makeSteadyCache(follow, "5 seconds")).get
})
