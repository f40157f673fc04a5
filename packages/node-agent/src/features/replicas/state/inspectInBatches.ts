/**
 * The background inspection of this node's groups. Each group takes a dozen requests. Dozens of groups at once would block the agent until
 * its lease expires, and would all time out, so that the next inspection has to repeat them.
 */
import type { EngineReading, InspectOptions } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Array as Arr, Duration, Effect, Result, Semaphore } from "effect"

import { driverIdOf } from "../../../runtime/engines/core/leadership.ts"
import type { EngineSession } from "../../../runtime/engines/EngineSession.ts"
import { inspectWithin } from "../../../runtime/engines/shareReadings.ts"
import { joinReadings, onlyOf, withGroupNamed } from "./core/platformReading.ts"

const groupsPerBatch = 8

type Groups = ReadonlyArray<string>

/** Returns the `readRecent` of a platform's reader. Each batch has the whole timeout. */
export const inspectInBatches = (session: () => EngineSession) => {
  const turn = Semaphore.makeUnsafe(1)
  return Effect.fnUntraced(function* (maxAgeNow: InspectOptions["maxAge"]) {
    const askedAtMillis = yield* monotonicMillis
    const inspect = Effect.fnUntraced(function* (selection: Pick<InspectOptions, "groups">) {
      // What another inspection has read while this one waited is recent enough.
      const waited = Duration.millis((yield* monotonicMillis) - askedAtMillis)
      const maxAge = (group: string) => Duration.sum(maxAgeNow?.(group) ?? Duration.zero, waited)
      const reading = yield* inspectWithin(session, { ...selection, maxAge })
      // A finding must have the same key here as in `readAll`, or other agents could not use its age.
      return withGroupNamed(reading, reading.groups.map(driverIdOf))
    })
    const list = Effect.orElseSucceed(session().groups?.list ?? Effect.succeed([]), (): Groups => [])
    const own = yield* list
    if (own.length <= groupsPerBatch) return yield* inspect({})
    const inspectBatch = Effect.fnUntraced(function* (batch: Groups, beside: Groups = []) {
      const groups = Arr.intersection([...batch, ...beside], yield* list)
      return groups.length === 0 ? [] : [onlyOf(yield* inspect({ groups }), batch)]
    })
    const parts = yield* turn.withPermit(inspectEach(Arr.chunksOf(own, groupsPerBatch), inspectBatch))
    const whole = joinReadings(parts, [], { nodes: new Set(), empty: [], blind: [] })
    // One group may have been inspected twice.
    return {
      ...whole,
      findings: [...new Map(whole.findings.map((one) => [JSON.stringify(one), one])).values()]
    }
  })
}

/** A driver fails if it can read none of a batch. Beside a group that it can read, it says what is wrong with each of the others. */
const inspectEach = Effect.fnUntraced(function* <E>(
  batches: ReadonlyArray<Groups>,
  inspect: (batch: Groups, beside?: Groups) => Effect.Effect<ReadonlyArray<EngineReading>, E>
) {
  const parts: Array<EngineReading> = []
  const failed: Array<Groups> = []
  for (const batch of batches) {
    const result = yield* Effect.result(inspect(batch))
    if (Result.isSuccess(result)) parts.push(...result.success)
    else failed.push(batch)
  }
  const readable = parts.flatMap(({ groups }) => groups.map(driverIdOf)).slice(0, 1)
  for (const batch of failed) parts.push(...(yield* inspect(batch, readable)))
  return parts
})
