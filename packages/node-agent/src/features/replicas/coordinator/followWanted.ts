/** Polls the coordinator's host for the groups that should exist. */
import { fewOf } from "@coterie/election/rules"
import { Effect, Result } from "effect"

import type { Settings } from "../config.ts"
import { isValidCount } from "../model/core/groupIds.ts"
import type { CheckedHost } from "../node/checkedHost.ts"
import { loopMetrics } from "../reconciler/recordStep.ts"

/** The number of replicas by group. After a failure it is the last list that the host gave, or empty. */
interface WantedGroups {
  readonly groups: ReadonlyMap<string, number>
  readonly problem: string | undefined
}

/**
 * Asks the host in each interval, until the scope closes. Returns a function that gives the latest result, or undefined
 * before the first.
 */
export const followWanted = Effect.fnUntraced(function* (
  host: CheckedHost,
  settings: Settings,
  onResult: Effect.Effect<unknown>
) {
  let wanted: WantedGroups | undefined
  const ask = Effect.gen(function* () {
    const result = yield* Effect.result(host.wanted)
    if (Result.isFailure(result)) {
      wanted = { groups: wanted?.groups ?? new Map(), problem: result.failure.message }
      yield* loopMetrics.failed("wanted")
    } else {
      const valid = result.success.filter(({ replicas }) => isValidCount(replicas))
      const wrong = result.success
        .filter(({ replicas }) => !isValidCount(replicas))
        .map(({ group, replicas }) => `${replicas} for ${group}`)
      wanted = {
        groups: new Map(valid.map(({ group, replicas }) => [group, replicas])),
        problem: wrong.length === 0 ? undefined : `wanted() must give 3 to 15 replicas, not ${fewOf(wrong)}`
      }
    }
    yield* onResult
    yield* Effect.sleep(settings().interval)
  })
  yield* Effect.forkScoped(Effect.forever(ask))
  return () => wanted
})
