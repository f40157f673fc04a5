/** A platform's background reading. A change in one group, or one sick group, costs an inspection of that group alone. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Random } from "effect"

import type { GroupsSeen } from "./core/chooseReadings.ts"
import { inspectionAgeMillis, type Observed, withObserved } from "./core/inspectionAges.ts"
import type { EngineReader } from "./EngineHealth.ts"
import { readOne } from "./shareReadings.ts"

/** Returns a function that reads this agent's own groups. `seen` are the groups as they were last observed. */
export const makeReadChanges = (readers: ReadonlyMap<string, EngineReader>) => {
  let observed: Observed = new Map()
  let ownGroups = 0
  return Effect.fnUntraced(function* (seen: ReadonlyArray<GroupsSeen>) {
    const nowMillis = yield* monotonicMillis
    observed = withObserved(observed, seen, nowMillis)
    const ages = new Map<string, number>()
    for (const [group, { sinceMillis }] of observed)
      ages.set(group, inspectionAgeMillis(nowMillis - sinceMillis, ownGroups, yield* Random.next))
    const maxAge = (group: string) => Duration.millis(ages.get(group) ?? 0)
    const own = yield* Effect.forEach(readers, ([name, { label, read, readRecent }]) =>
      readOne([name, { label, read: readRecent?.(maxAge) ?? read }])
    )
    ownGroups = own.reduce((sum, { reading }) => sum + (reading?.groups.length ?? 0), 0)
    return own
  })
}
