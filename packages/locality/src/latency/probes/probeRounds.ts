/** Rounds of probes over a link. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect } from "effect"

import type { LocalityOptions } from "../../LocalityOptions.ts"
import { type Round, roundOf } from "../core/linkRounds.ts"
import type { ProbeTarget, RttProbe } from "./RttProbe.ts"

/** Probes one replica a few times; what has not come back by the deadline is lost. */
export const measureRound = Effect.fnUntraced(function* (
  probe: RttProbe["Service"],
  target: ProbeTarget,
  { probesPerRound, probeSpacing, probeTimeout }: LocalityOptions
) {
  let sent = 0
  const samples: Array<number | string> = []
  const take = Effect.suspend(() => {
    sent += 1
    return Effect.match(probe.measure(target), {
      onFailure: ({ message }) => void samples.push(message),
      onSuccess: (rtt) => void samples.push(Duration.toMillis(rtt))
    })
  })
  const all = Effect.andThen(
    take,
    Effect.replicateEffect(Effect.andThen(Effect.sleep(probeSpacing), take), probesPerRound - 1, {
      discard: true
    })
  )
  yield* Effect.timeoutOption(all, probeTimeout)
  return roundOf(sent, samples)
})

type Result = Omit<Round, "atMillis">
type Measure = (target: ProbeTarget) => Effect.Effect<Result>

const sharedForMillis = 15_000

/**
 * A machine may run a replica of each of hundreds of groups. They are equally far away, so one round serves all of
 * them. A round counts once for each replica. A round with a lost probe is not shared, because the fault may be that
 * replica's alone.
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
