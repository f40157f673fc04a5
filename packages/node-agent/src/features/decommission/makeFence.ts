/** Keeps a deposed leader's step from changing a group's members. */
import { type Election, LeaderLease } from "@coterie/election"
import { Effect, Option } from "effect"

import type { Blocker } from "../../engines/MemberRemover.ts"

/** Fails unless a step with this fencing token may change members. A missing token is older than any other. */
export type Fence = (token: number | undefined) => Effect.Effect<void, Blocker>

/** Undefined outside the leader's loop. */
export const ownLease = Effect.map(Effect.serviceOption(LeaderLease), Option.getOrUndefined)

const deposed: Blocker = { problem: "this agent no longer leads", remedy: "the agents' next leader goes on" }

/** The highest token needs no file: after a restart, the election tells this agent the present term. */
export const makeFence = ({ leadership }: Pick<Election["Service"], "leadership">, floor: () => number): Fence => {
  let highest = 0
  return Effect.fnUntraced(function* (token = 0) {
    // A leader that takes the step itself may have been paused, and have heard of no successor yet.
    const lease = yield* ownLease
    yield* Effect.mapError(lease?.check ?? Effect.void, () => deposed)
    const { leader, term } = yield* leadership
    highest = Math.max(highest, floor(), token, leader === undefined ? 0 : term)
    if (token < highest)
      return yield* Effect.fail({
        problem: `the step has the fencing token ${token}, and an agent has seen ${highest}`,
        remedy: "the agents' next leader goes on; if the election has lost its state, restart the agents"
      })
  })
}
