/** Starts the feature `reads`. */
import type { Finding } from "@coterie/election"
import { applyRules } from "@coterie/election/rules"
import { Duration, Effect, Layer, Ref } from "effect"

import { Status } from "../../runtime/status/Status.ts"
import { Groups } from "../groups/Groups.ts"
import { groupsMax, type ReadsConfig } from "./config.ts"
import { readsRules } from "./core/rules.ts"
import { serveProbes } from "./handlers.ts"
import { shareAges } from "./shareAges.ts"
import { type TrackedGroup, type TrackedGroups, trackGroups } from "./trackGroups.ts"

/** Tracks the replicas, serves the probes, and adds the ages to `coterie engine`. */
export const readsLayer = (config: ReadsConfig) =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      const { engine, replicaAges } = yield* Groups
      const tracked = yield* trackGroups(engine, config.reads)
      yield* Ref.set(replicaAges, yield* shareAges(tracked))
      yield* (yield* Status).reportFindings("reads", {
        read: Effect.sync(() => ({
          findings: readsFindings(tracked, Duration.toMillis(config.reads.interval))
        }))
      })
      yield* serveProbes(config.node.id, tracked)
    })
  )

/** A replica is a problem once it is this far behind, besides two intervals. An election takes less. */
const behindMillis = 10_000

/** Replicas that are far behind, by cause, and groups that are not tracked. */
export const readsFindings = (
  { groups, missing, obstacle, surplus }: TrackedGroups,
  intervalMillis: number
): ReadonlyArray<Finding> => {
  if (obstacle !== undefined)
    return applyRules(readsRules, { obstacle, behind: [], missing: [], surplus: [], groupsMax })
  const isBehind = ({ replica, sinceMillis }: TrackedGroup) =>
    Math.min(replica.ageMillis(), replica.nowMillis() - sinceMillis) > behindMillis + 2 * intervalMillis
  const behind = [...groups.values()].filter(isBehind).map(({ group, replica }) => {
    const reason = replica.problem()?.reason
    return { group, kind: reason?._tag, error: reason?.message }
  })
  return applyRules(readsRules, { behind, missing: missing(), surplus: surplus(), groupsMax })
}
