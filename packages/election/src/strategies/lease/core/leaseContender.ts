/**
 * One contender for a lease in a store with compare-and-set.
 *
 * Invariant: a holder has stopped leading before any other contender takes its lease, and an epoch that has ended is
 * never held again.
 *
 * The holder leads for its time to live, less a guard, counted from before it sent the last call that the store
 * confirmed. A contender takes a held lease only after it has seen the same (epoch, seq) for longer than that time to
 * live, and only if the store still has that pair. Each node measures on its own clock. Failsafe mode changes both
 * durations: see `core/failsafe.ts`.
 *
 * This file passes each event to its phase in `core/contender/`: observe, acquire, hold and follow. A proven death ends
 * the wait early: see `death.ts` there.
 */
import { claimOn, taken, vacantSince } from "./contender/acquire.ts"
import { ask, type Moment, nothing, retryMillis, scheduleRead, scheduleRetry, type Step } from "./contender/calls.ts"
import { extend, follow, followed, replied } from "./contender/follow.ts"
import { confirmed, lose, stepDown, workStopped } from "./contender/hold.ts"
import { seen } from "./contender/observe.ts"
import { noteFollower } from "./cover.ts"
import {
  type ContenderEvent,
  type ContenderState,
  type ContenderTiming,
  isLeader,
  type LeaseAnswer,
  renews
} from "./leaseContenderState.ts"

/** A contender that just started and has seen nothing. */
export const startContender = (options: {
  readonly node: string
  readonly holder: string
  readonly timing: ContenderTiming
  readonly nowMillis: number
  /** See `LeaseStore.keepsReleased`. Default false. */
  readonly keepsReleased?: boolean | undefined
}): ContenderState => ({
  keepsReleased: options.keepsReleased ?? false,
  node: options.node,
  holder: options.holder,
  timing: options.timing,
  role: { _tag: "Waiting" },
  observation: undefined,
  highestEpoch: 0,
  mustRead: false,
  pending: undefined,
  nextCallId: 0,
  pollAtMillis: options.nowMillis,
  standBackUntilMillis: options.nowMillis,
  reachable: false,
  lastError: undefined
})

/** Applies one event. Returns the next state, and what the shell must do. */
export const stepContender = (state: ContenderState, event: ContenderEvent): Step => {
  // Expiry comes before any event, so that a late answer cannot revive the term.
  if (state.role._tag === "Holding" && !isLeader(state, event.nowMillis)) {
    const { nowMillis } = event
    const reason = renews(state.role, nowMillis) ? "expired" : "overdue"
    const [lost, effects] = lose(state, state.role, reason, nowMillis)
    const [next, more] = stepContender(lost, event)
    return [next, [...effects, ...more]]
  }
  const isSpent = state.death !== undefined && event.nowMillis >= state.death.untilMillis
  const [next, effects] = react(isSpent ? { ...state, death: undefined } : state, event)
  const [asking, requests] = follow(next, event.nowMillis)
  return [extend(asking), requests.length === 0 ? effects : [...effects, ...requests]]
}

const react = (state: ContenderState, event: ContenderEvent): Step => {
  switch (event._tag) {
    case "Tick":
      return tick(state, event)
    case "Answered":
      return event.id === state.pending?.id ? answered(state, event) : [state, nothing]
    case "Died": {
      const { death, holder, nowMillis } = event
      const { isBeforeStart, leftMillis, wasSettled } = death
      const proven = { holder, isBeforeStart, wasSettled, atMillis: nowMillis, untilMillis: nowMillis + leftMillis }
      return tick({ ...state, death: proven }, event)
    }
    case "RenewNow":
      return state.role._tag === "Holding"
        ? tick({ ...state, role: { ...state.role, renewAtMillis: event.nowMillis } }, event)
        : [state, nothing]
    case "StepDown":
      return stepDown(state, event)
    case "WorkStopped":
      return workStopped(state, event)
    case "Followed":
      return followed(noteFollower(state, event.request, event.nowMillis), event.request, event.nowMillis)
    case "Replied":
      return [replied(state, event.reply, event.nowMillis), nothing]
  }
}

const tick = (state: ContenderState, { nowMillis }: Moment): Step => {
  if (state.pending !== undefined) return [state, nothing]
  if (state.role._tag === "Holding") {
    return nowMillis >= state.role.renewAtMillis && renews(state.role, nowMillis)
      ? ask(state, { _tag: "Renew", epoch: state.role.epoch }, nowMillis)
      : [state, nothing]
  }
  const claim = state.mustRead ? undefined : claimOn(state, nowMillis)
  if (claim !== undefined) return ask({ ...state, vacantSinceMillis: vacantSince(state, nowMillis) }, claim, nowMillis)
  return nowMillis >= state.pollAtMillis ? ask(state, { _tag: "Read" }, nowMillis) : [state, nothing]
}

const answered = (state: ContenderState, event: Moment & { readonly answer: LeaseAnswer }): Step => {
  const { pending, role, timing } = state
  if (pending === undefined) return [state, nothing]
  const { answer, nowMillis, random } = event
  const idle: ContenderState = {
    ...state,
    pending: undefined,
    reachable: answer._tag !== "Unknown",
    lastError: answer._tag === "Unknown" ? answer.detail : undefined
  }
  // After one try, a dead holder's lease is either free or left to expire.
  if (pending.call._tag === "Release" && pending.call.of !== undefined && answer._tag !== "Unknown")
    return ask({ ...idle, death: undefined }, { _tag: "Read" }, nowMillis)
  switch (answer._tag) {
    case "Found": {
      const [next, effects] = tick(scheduleRead(seen(idle, answer.lease, nowMillis), event, timing.pollMillis), event)
      // A store that refuses writes still answers reads. Only the takeover shows whether it has recovered.
      const isInDoubt = state.lastError !== undefined && next.pending?.call._tag === "TakeOver"
      return [isInDoubt ? { ...next, reachable: false, lastError: state.lastError } : next, effects]
    }
    case "Taken":
      return taken(idle, answer.epoch, pending, event)
    case "Done":
      return role._tag === "Holding"
        ? [{ ...idle, role: confirmed(idle, role, pending.sentAtMillis) }, nothing]
        : [scheduleRead(idle, event, timing.pollMillis), nothing]
    case "Refused":
      return role._tag === "Holding" ? lose(idle, role, "taken", nowMillis) : [scheduleRetry(idle, event), nothing]
    case "Unknown":
      return role._tag === "Holding"
        ? [{ ...idle, role: { ...role, renewAtMillis: nowMillis + retryMillis(idle, random) } }, nothing]
        : [scheduleRetry(idle, event), nothing]
  }
}
