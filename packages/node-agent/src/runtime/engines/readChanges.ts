/** A platform's background reading. A change in one group, or one sick group, costs an inspection of that group alone. */
import type { EngineReading } from "@coterie/election"
import { type Member, monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Random } from "effect"

import type { GroupsSeen } from "../../engines/core/chooseReadings.ts"
import { groupOfFinding } from "../../engines/core/groupOfFinding.ts"
import type { EngineReader } from "../../engines/EngineHealth.ts"
import { livingAgents } from "../../peers/gather.ts"
import { inspectedElsewhere, inspectionAgeMillis, type Observed, withObserved } from "./core/inspectionAges.ts"
import { readOne } from "./shareReadings.ts"

/** A note must also end at the agents that leave the group to another. */
const notedAgeMillis = 300_000

/**
 * Returns a function that reads this agent's own groups. `seen` are the groups as they were last observed by these
 * `members`.
 */
export const makeReadChanges = (readers: ReadonlyMap<string, EngineReader>, self: string) => {
  let observed: Observed = new Map()
  let ownGroups = 0
  let noted = new Set<string>()
  return Effect.fnUntraced(function* (seen: ReadonlyArray<GroupsSeen>, members: ReadonlyArray<Member>) {
    const nowMillis = yield* monotonicMillis
    observed = withObserved(observed, seen, nowMillis)
    const others = new Set(livingAgents(members).filter((id) => id !== self))
    const ages = new Map<string, number>()
    const elsewhere = inspectedElsewhere(seen, others)
    for (const [group, { sinceMillis }] of observed) {
      const inTurn = inspectionAgeMillis(nowMillis - sinceMillis, ownGroups, yield* Random.next)
      const untilChange = Math.min(nowMillis - sinceMillis, noted.has(group) ? notedAgeMillis : Infinity)
      ages.set(group, elsewhere.has(group) ? untilChange : inTurn)
    }
    const maxAge = (group: string) => Duration.millis(ages.get(group) ?? 0)
    const own = yield* Effect.forEach(readers, ([name, { label, read, readRecent }]) =>
      readOne([name, { label, read: readRecent?.(maxAge) ?? read }])
    )
    ownGroups = own.reduce((sum, { reading }) => sum + (reading?.groups.length ?? 0), 0)
    noted = new Set(own.flatMap(({ reading }) => (reading === undefined ? [] : groupsWithFindings(reading))))
    return own
  })
}

const groupsWithFindings = ({ findings, groups }: EngineReading): ReadonlyArray<string> =>
  findings.flatMap((finding) => (groups.length === 1 ? groups[0] : groupOfFinding(finding, groups))?.name ?? [])
