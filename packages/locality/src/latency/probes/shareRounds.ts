/**
 * A machine may run a replica of each of hundreds of groups. They are equally far away, so one round of probes serves
 * all of them.
 */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import type { Round } from "../core/linkRounds.ts"
import type { ProbeTarget } from "./RttProbe.ts"

type Result = Omit<Round, "atMillis">
type Measure = (target: ProbeTarget) => Effect.Effect<Result>

const sharedForMillis = 15_000

/**
 * A round counts once for each replica. One with a lost probe is not shared, because the fault may be that replica's
 * alone.
 */
export const shareRounds = (measure: Measure, machineOf: (target: ProbeTarget) => string | undefined): Measure => {
  const latest = new Map<string, { round: Result; untilMillis: number; usedBy: Set<string> }>()
  return Effect.fnUntraced(function* (target) {
    const machine = machineOf(target)
    if (machine === undefined) return yield* measure(target)
    const nowMillis = yield* monotonicMillis
    for (const [key, { untilMillis }] of latest) if (untilMillis <= nowMillis) latest.delete(key)
    const shared = latest.get(machine)
    if (shared !== undefined && !shared.usedBy.has(target.address)) {
      shared.usedBy.add(target.address)
      return shared.round
    }
    const round = yield* measure(target)
    if (round.lost > 0) latest.delete(machine)
    else
      latest.set(machine, {
        round,
        untilMillis: nowMillis + sharedForMillis,
        usedBy: new Set([target.address])
      })
    return round
  })
}
