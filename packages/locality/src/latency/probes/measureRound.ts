/** One round of probes over a link. */
import { Duration, Effect } from "effect"

import type { LocalityOptions } from "../../LocalityOptions.ts"
import { roundOf } from "../core/linkRounds.ts"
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
