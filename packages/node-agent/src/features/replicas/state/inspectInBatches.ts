/**
 * The background inspection of this node's groups. Each group takes a dozen requests. Dozens of groups at once would block the agent until
 * its lease expires, and would all time out, so that the next inspection has to repeat them.
 */
import type { InspectOptions } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Array as Arr, Duration, Effect, Semaphore } from "effect"

import { driverIdOf } from "../../../runtime/engines/core/leadership.ts"
import type { EngineSession } from "../../../runtime/engines/EngineSession.ts"
import { inspectWithin } from "../../../runtime/engines/shareReadings.ts"
import { joinReadings, onlyOf, withGroupNamed } from "./core/platformReading.ts"

const groupsPerBatch = 8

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
    const own = yield* Effect.orElseSucceed(session().groups?.list ?? Effect.succeed([]), () => [])
    if (own.length <= groupsPerBatch) return yield* inspect({})
    return yield* Effect.forEach(Arr.chunksOf(own, groupsPerBatch), (groups) =>
      Effect.map(inspect({ groups }), (reading) => onlyOf(reading, groups))
    ).pipe(
      Effect.map((parts) => joinReadings(parts, [], { nodes: new Set(), empty: [], blind: [] })),
      // A group has left this node, or none of a batch can be read. Only a whole inspection turns that into findings.
      Effect.catch(() => inspect({})),
      turn.withPermits(1)
    )
  })
}
