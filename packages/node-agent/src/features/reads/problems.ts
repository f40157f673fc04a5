/** What `coterie status` says about the replicas' ages. */
import { fewOf } from "@coterie/election/rules"

import type { Findings } from "../../runtime/status/Status.ts"
import { groupsMax } from "./config.ts"
import type { TrackedGroup, TrackedGroups } from "./trackGroups.ts"

/** A replica is a problem once it is this far behind, besides two intervals. An election takes less. */
const behindMillis = 10_000

/** Replicas that are far behind, by cause, and groups that are not tracked. */
export const readsFindings = (
  { groups, missing, obstacle, surplus }: TrackedGroups,
  intervalMillis: number
): Findings => {
  if (obstacle !== undefined) return { problems: [], notes: [`reads.enabled has no effect: ${obstacle}`] }
  const isBehind = ({ replica, sinceMillis }: TrackedGroup) =>
    Math.min(replica.ageMillis(), replica.nowMillis() - sinceMillis) > behindMillis + 2 * intervalMillis
  const byCause = Map.groupBy(
    [...groups.values()].filter(isBehind),
    ({ replica }) =>
      replica.problem()?.reason.message ??
      "it is slow to receive or apply the log; check its link and its disk"
  )
  return {
    problems: [
      ...[...byCause].map(
        ([cause, behind]) =>
          `the local replica of ${fewOf(behind.map(({ group }) => group))} is not confirmed to be current: ${cause}`
      ),
      ...ifAny(
        missing(),
        (names) =>
          `reads.groups names ${names}, which the engine does not have; coterie groups lists the groups`
      )
    ],
    notes: ifAny(
      surplus(),
      (names) =>
        `the agent tracks the age of ${groupsMax} groups at most, so not of ${names}; choose them in reads.groups`
    )
  }
}

const ifAny = (groups: ReadonlyArray<string>, sentence: (names: string) => string): ReadonlyArray<string> =>
  groups.length === 0 ? [] : [sentence(fewOf(groups))]
