/** Finds the groups whose members the agents may not change, before a repair needs that. */
import { Effect } from "effect"

import { enginesOf } from "../../../config/sections/backendSchema.ts"
import { CurrentConfig } from "../../../runtime/CurrentConfig.ts"
import { Engines } from "../../../runtime/engines/Engines.ts"
import type { ReportReply } from "../model/nodeCalls.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

/** A reading takes several requests, so a group that looks well gets one only every so many polls. */
const pollsPerCheck = 4

/** Returns a function that gives the result of the last check. */
export const followPermissions = Effect.fnUntraced(function* ({ engine }: LocalNode, local: LocalReplicas) {
  const [hosting, [only]] = [(yield* Engines)[engine.kind]?.hosting, enginesOf(yield* CurrentConfig)]
  let denied: ReportReply["denied"]
  let polls = 0
  const isDenied = makeIsDenied(engine, local)
  const check = Effect.gen(function* () {
    polls += 1
    const isDue = (group: string) =>
      polls % pollsPerCheck === 0 || denied?.some((one) => one.group === group) === true
    // The leader's node checks for the whole group. A replica without a view may refuse even to name its leader.
    const own = local
      .observed()
      .filter(
        ({ group, isRunning, name, spec, view }) =>
          isRunning && spec !== undefined && (view === undefined || (view.leader === name && isDue(group)))
      )
    denied = (yield* Effect.filter(own, isDenied, { concurrency: 4 })).map(({ group, url }) => ({
      group,
      remedy: hosting?.grantAdvice?.(only?.engine ?? {}, url) ?? ""
    }))
  })
  if (hosting?.grantAdvice !== undefined) yield* local.afterEachPoll(Effect.ignore(check))
  return () => denied && { denied }
})

/** Permissions change only through the log, so a grant holds until the replica applies an entry, or the agent's credentials change. */
const makeIsDenied = (engine: LocalNode["engine"], { appliedIn }: LocalReplicas) => {
  const grants = new Map<string, { readonly applied: number | undefined; readonly driver: object }>()
  return Effect.fnUntraced(function* ({ group }: { readonly group: string }) {
    const driver = yield* engine.members
    for (const [name, grant] of grants)
      if (grant.driver !== driver || grant.applied !== (appliedIn(name) ?? NaN)) grants.delete(name)
    if (driver === undefined || grants.has(group)) return false
    const applied = appliedIn(group)
    const read = yield* Effect.result(driver.read(group))
    if (read._tag === "Failure") return read.failure.reason._tag === "Unauthorized"
    if (read.success.reading.missingPermission !== undefined) return true
    grants.set(group, { applied, driver })
    return false
  })
}
