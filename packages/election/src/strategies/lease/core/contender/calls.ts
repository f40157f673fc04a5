/** What all phases of a contender share: calls to the store, one at a time, and the pauses between them. */
import type { ContenderEffect, ContenderState, LeaseCall } from "../leaseContenderState.ts"

/** The next state, and what the shell must do. */
export type Step = readonly [ContenderState, ReadonlyArray<ContenderEffect>]

/** The time of an event, and a random number in [0, 1). */
export type Moment = { readonly nowMillis: number; readonly random: number }

/** No effects. */
export const nothing: ReadonlyArray<ContenderEffect> = []

/** Sends a call to the store. It replaces the pending call, whose answer is then ignored. */
export const ask = (state: ContenderState, call: LeaseCall, nowMillis: number): Step => {
  const id = state.nextCallId
  return [
    {
      ...state,
      nextCallId: id + 1,
      pending: { id, call, sentAtMillis: nowMillis },
      // What was read before a call that changes the lease says nothing about the lease after it, whatever the answer.
      mustRead: state.mustRead || call._tag !== "Read"
    },
    [{ _tag: "Ask", id, call }]
  ]
}

/** Schedules the next read. Jitter keeps contenders that started together from polling in step. */
export const scheduleRead = (
  state: ContenderState,
  { nowMillis, random }: Moment,
  pauseMillis: number
): ContenderState => ({
  ...state,
  pollAtMillis: nowMillis + pauseMillis * (0.8 + 0.2 * random)
})

/** Schedules a read soon after a call that failed. */
export const scheduleRetry = (state: ContenderState, event: Moment): ContenderState =>
  scheduleRead(state, event, Math.min(state.timing.pollMillis, retryMillis(state, event.random)))

/** Several tries fit between a renewal that failed and the end of the lease. */
export const retryMillis = ({ timing }: ContenderState, random: number): number =>
  (timing.ttlMillis / 12) * (0.5 + 0.5 * random)
