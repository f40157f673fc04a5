/** Moves leaders away while this node is draining, and moves none for speed while operators pause. */
import type { LeaderLocality, LocalityStance } from "@coterie/locality"
import { Membership } from "@coterie/membership"
import { Duration, Effect, Stream } from "effect"

import { type RuntimeConfig, stopTime } from "../../../config/runtimeConfig.ts"
import { Health } from "../../../Health.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { afterDecision, drainStuck, obstacleIn, type Setbacks } from "../core/obstacles.ts"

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

/** Shows in `status` that a drain's handovers keep failing. Returns a function that names a group's obstacle. */
export const followObstacles = Effect.fnUntraced(function* (locality: Locality) {
  const setbacks = new Map<string, Setbacks>()
  yield* Stream.runForEach(locality.decisions, ({ action, group }) =>
    Effect.sync(() => {
      const next = afterDecision(setbacks.get(group), action)
      if (next === undefined) setbacks.delete(group)
      else setbacks.set(group, next)
    })
  ).pipe(Effect.forkScoped({ startImmediately: true }))
  const { drainState } = yield* Health
  const { self: node } = yield* Membership
  const read = Effect.gen(function* () {
    if ((yield* drainState)._tag === "Serving") return { findings: [] }
    const existing = yield* locality.latest
    const failing = new Map<string, string>()
    for (const [group, { lastFailure }] of setbacks)
      if (lastFailure !== undefined && existing.has(group)) failing.set(group, lastFailure)
    return { findings: drainStuck.find({ node, failing }) }
  })
  yield* (yield* Status).reportFindings("locality", { read })
  return (group: string) => {
    const known = setbacks.get(group)
    return known && obstacleIn(known)
  }
})

/** Whether a drain moves leaders away; `nearestPeer` does not know of drains. */
export const transfersLeaders = ({ options }: Locality): boolean =>
  options.mode === "act" && options.policy !== "nearestPeer"
