/** Inspects a group right before a transfer. */
import { abilitiesFor, type ConsensusGroups, type EngineReading } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Duration, Effect, Semaphore } from "effect"

import type { LocalityOptions } from "../LocalityOptions.ts"
import { callEngine, type EngineError } from "./callEngine.ts"
import { groupIn, type Inspections } from "./core/transfer/unfitVoters.ts"

/** See `LocalityInputs`. */
export type DataReading = (group: string) => Effect.Effect<EngineReading | undefined>

/**
 * NATS inspects all groups at once, so one inspection for each transfer would have a quadratic cost. A reading of more
 * than `groups` groups is therefore used again for `times` as long as it took.
 */
const sharing = { groups: 20, times: 4 }

/** A drain has a deadline, so it does not wait once for each group for an inspection that hangs. */
const skipMillis = 30_000

/** Returns a function that inspects a group. It fails if the transfer must wait. */
export const makeInspectVoters = (
  groups: ConsensusGroups["Service"],
  { evaluationTimeout, transferTimeout }: LocalityOptions,
  dataReading: DataReading | undefined
): ((group: string, isEvacuation: boolean) => Effect.Effect<Inspections, EngineError>) => {
  let shared: { readonly source: unknown; readonly reading: EngineReading; readonly untilMillis: number } | undefined

  const inspectNow = Effect.fnUntraced(function* (group: string) {
    const engine = abilitiesFor(groups, group)
    const startMillis = yield* monotonicMillis
    if (engine.inspect === undefined) return undefined
    if (shared?.source === engine.inspect && startMillis < shared.untilMillis && groupIn(shared.reading, group))
      return shared.reading
    const answer = yield* engine.inspect({
      groups: [group],
      readsData: dataReading === undefined,
      timeout: Duration.divideUnsafe(evaluationTimeout, 3)
    })
    // An answer of the wrong shape fails here, where that does not stop a drain.
    const reading = { ...answer, findings: [...answer.findings], members: [...answer.members] }
    const endMillis = yield* monotonicMillis
    const untilMillis = endMillis + sharing.times * (endMillis - startMillis)
    if (reading.groups.length > sharing.groups) shared = { source: engine.inspect, reading, untilMillis }
    return reading
  })

  let timedOutAt = -Infinity
  const inspectInTime = Effect.fnUntraced(function* (group: string, isEvacuation: boolean) {
    const now = yield* monotonicMillis
    if (isEvacuation && now - timedOutAt < skipMillis) return undefined
    return yield* callEngine("inspect", Duration.divideUnsafe(evaluationTimeout, 2), () => inspectNow(group)).pipe(
      Effect.tapError(({ kind }) => Effect.sync(() => kind === "TimedOut" && (timedOutAt = now)))
    )
  })

  // The concurrent transfers of a drain take turns, so that they share one inspection, or learn that it hangs.
  const lock = Semaphore.makeUnsafe(1)

  return (group, isEvacuation) => {
    const goOnIfAllowed = Effect.catch((error: EngineError) =>
      // A node that stops without a handover causes an election, which any replica may win.
      isEvacuation || error.kind === "Unsupported" || error.kind === "Unauthorized"
        ? Effect.logWarning("transferring leadership without an inspection", {
            group,
            detail: error.detail
          }).pipe(logSeldom("no inspection"), Effect.as(undefined))
        : Effect.fail(error)
    )
    return Effect.all({
      earlier: goOnIfAllowed(callEngine("inspect", transferTimeout, () => dataReading?.(group) ?? Effect.undefined)),
      fresh: goOnIfAllowed(lock.withPermit(inspectInTime(group, isEvacuation)))
    })
  }
}
