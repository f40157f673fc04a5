/** The end of the startup phase `join`. */
import type { Heartbeats, Swim } from "@coterie/membership"
import { Duration, Effect } from "effect"

import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import type { Health } from "../../Health.ts"
import { notJoined, watchJoin } from "./core/startupJoin.ts"

/** Rounds of heartbeats after which the answers to the first have had their time. */
const roundsMin = 2

/**
 * Ends the joining phase at the second round of heartbeats, when the first round has had time for its answers. With
 * SWIM this node must also have joined, or have had no answer for `deadAfter`.
 */
export const completeJoin = Effect.fnUntraced(function* (
  { membership: { deadAfter, interval } }: RuntimeConfig,
  {
    health,
    heartbeats,
    swim
  }: {
    readonly health: Health["Service"]
    readonly heartbeats: Heartbeats["Service"]
    readonly swim: Swim["Service"] | undefined
  }
) {
  const quietRoundsMax = Math.ceil(Duration.toMillis(deadAfter) / Duration.toMillis(interval))
  let rounds = 0
  let join = { ...notJoined, isJoined: swim === undefined }
  let isOver = false

  const poll = Effect.fnUntraced(function* () {
    rounds += 1
    if (swim !== undefined) join = watchJoin(join, yield* seen(swim), quietRoundsMax)
    if (rounds < roundsMin || !join.isJoined) return
    isOver = true
    yield* health.completePhase("join")
  })
  yield* heartbeats.ride({
    name: "agent.startup",
    maySkipRepeats: true,
    request: () => Effect.undefined,
    onTick: Effect.suspend(() => (isOver ? Effect.void : poll())),
    onBeat: () => Effect.undefined,
    onReply: () => Effect.void
  })
})

const seen = Effect.fnUntraced(function* (swim: Swim["Service"]) {
  const { lastJoin, phase } = yield* swim.health
  const others = yield* swim.sample(1, new Set())
  return { lastJoin, isJoining: phase === "joining", hasCompany: others.length > 0 }
})
