/** Finds the groups whose members the agents may not change, before a repair needs that. */
import { Effect } from "effect"

import { CurrentConfig } from "../../../config/CurrentConfig.ts"
import { enginesOf } from "../../../config/sections/backendSchema.ts"
import { Engines } from "../../../engines/Engines.ts"
import type { ReportReply } from "../model/nodeCalls.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

/** A reading takes several requests, so a group that seems healthy gets one only every so many polls. */
const pollsPerCheck = 4

/** Returns a function that gives the result of the last check. */
export const followPermissions = Effect.fnUntraced(function* ({ engine }: LocalNode, local: LocalReplicas) {
  const hosting = (yield* Engines)[engine.kind]?.hosting
  const [only] = enginesOf(yield* CurrentConfig)
  let denied: ReportReply["denied"]
  let polls = 0
  const isDenied = Effect.fnUntraced(function* ({ group }: { readonly group: string }) {
    const driver = yield* engine.members
    if (driver === undefined) return false
    return yield* Effect.match(driver.read(group), {
      onSuccess: ({ reading }) => reading.missingPermission !== undefined,
      onFailure: ({ reason }) => reason._tag === "Unauthorized"
    })
  })
  const check = Effect.gen(function* () {
    polls += 1
    const isDue = (group: string) => polls % pollsPerCheck === 0 || denied?.some((one) => one.group === group) === true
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
