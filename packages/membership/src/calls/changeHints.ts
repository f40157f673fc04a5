/** Notifies members when an answer that they received has changed, so that they need not poll. */
import { Effect, Schedule, type Scope } from "effect"

import type { NodeId } from "../Membership.ts"
import { PeerCall } from "./PeerCall.ts"
import type { PeerCalls } from "./PeerCalls.ts"

/** The members that wait for a hint. */
export interface ChangeHints {
  /**
   * Promises the member one hint at the next change. False if too many wait. Call it before reading the answer, so that
   * no change falls between.
   */
  readonly promise: (member: NodeId) => boolean
  /** Sends the promised hints in the background. */
  readonly send: Effect.Effect<void>
}

/** Maximum number of members that wait for a hint. Further ones keep asking. */
const waitingMax = 256
/** Retries of a lost hint, for about half a minute. */
const retries = { times: 8, schedule: Schedule.exponential("100 millis") }

/** Hints are calls with this name and no payload. Sending ends with the scope. */
export const makeChangeHints = (
  calls: PeerCalls["Service"],
  name: string
): Effect.Effect<ChangeHints, never, Scope.Scope> =>
  Effect.map(Effect.scope, (scope) => {
    const waiting = new Set<NodeId>()
    const { call } = PeerCall.make({ name })
    const hint = (member: NodeId) =>
      call(calls, member).pipe(
        Effect.retry({ ...retries, while: ({ kind }) => kind !== "refused" && kind !== "no_address" }),
        Effect.ignore({ log: "Debug" }),
        Effect.forkIn(scope)
      )
    return {
      promise: (member) => {
        if (waiting.size < waitingMax) waiting.add(member)
        return waiting.has(member)
      },
      send: Effect.suspend(() => {
        const members = [...waiting]
        waiting.clear()
        return Effect.forEach(members, hint, { discard: true })
      })
    }
  })
