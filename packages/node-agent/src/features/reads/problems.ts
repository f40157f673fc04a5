import type { Finding } from "@coterie/election"
import { applyRules } from "@coterie/election/rules"

import { groupsMax } from "./config.ts"
import { readsRules } from "./core/rules.ts"
import type { TrackedGroup, TrackedGroups } from "./trackGroups.ts"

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
