/** Moves leaders away while this node is draining, and moves none for speed while operators pause. */
import type { LeaderLocality, LocalityStance } from "@coterie/locality"
import { Duration, Effect, Stream } from "effect"

import { type RuntimeConfig, stopTime } from "../../../config/runtimeConfig.ts"
import { Health } from "../../../Health.ts"
import { Overrides } from "../../drain/Overrides.ts"

type Locality = LeaderLocality["Service"]

/** Follows this node's drain and the cluster's pause until the scope closes. In mode `advise` no leader moves. */
export const followDrainsAndPauses = Effect.fnUntraced(function* (locality: Locality, { drain }: RuntimeConfig) {
  const wanted = { draining: false, paused: false }
  const stance = (): LocalityStance => {
    if (wanted.draining) return "draining"
    return wanted.paused ? "paused" : "normal"
  }
  const want = (change: Partial<typeof wanted>) =>
    Effect.suspend(() => {
      const before = stance()
      Object.assign(wanted, change)
      return stance() === before ? Effect.void : locality.setStance(stance())
    })
  const evacuate = Effect.suspend(() =>
    transfersLeaders(locality) ? Effect.asVoid(locality.evaluateNow) : Effect.void
  )
  const timeLeft = Duration.subtract(drain.deadline, Duration.sum(drain.readinessDelay, stopTime))
  yield* (yield* Health).onDrain({
    begin: Effect.asVoid(Effect.andThen(want({ draining: true }), Effect.forkDetach(evacuate))),
    cancel: want({ draining: false }),
    // Once more, because some groups may not have moved at the first attempt.
    finish: Effect.asVoid(Effect.timeoutOption(evacuate, timeLeft))
  })
  yield* Effect.forkScoped(
    Stream.runForEach((yield* Overrides).changes, ({ paused }) => want({ paused: paused !== null }))
  )
})

/** Whether a drain moves leaders away; `nearestPeer` does not know of drains. */
export const transfersLeaders = ({ options }: Locality): boolean =>
  options.mode === "act" && options.policy !== "nearestPeer"
