/** The holder renews its lease, until it steps down or loses the lease. */
import { coverOwnTerm } from "../cover.ts"
import { dropUnreachable } from "../failsafe.ts"
import type { ContenderState, Holding, LossReason } from "../leaseContenderState.ts"
import { ask, type Moment, nothing, type Step } from "./calls.ts"

/** The lease counts from before the call was sent, whenever its answer came. */
export const confirmed = ({ timing }: ContenderState, role: Holding, sentAtMillis: number): Holding => ({
  ...role,
  validUntilMillis: Math.max(role.validUntilMillis, sentAtMillis + timing.ttlMillis - timing.guardMillis),
  renewAtMillis: sentAtMillis + timing.ttlMillis / 3,
  ...(timing.outageMillis !== undefined && {
    failsafe: {
      renewedAtMillis: sentAtMillis,
      followers: dropUnreachable(role.failsafe?.followers ?? new Map(), sentAtMillis, timing)
    }
  })
})

/** Keeps the lease while the work stops, for the drain time at most. */
export const stepDown = (state: ContenderState, { nowMillis }: Moment): Step => {
  const { role, timing } = state
  if (role._tag !== "Holding" || role.stopUntilMillis !== undefined) return [state, nothing]
  return [
    { ...state, role: { ...role, stopUntilMillis: nowMillis + timing.drainMillis } },
    [{ _tag: "StopLeading", epoch: role.epoch }]
  ]
}

/** The epoch is closed before the release is sent: from then on an answer to a renewal means nothing. */
export const workStopped = (state: ContenderState, event: Moment & { readonly epoch: number }): Step => {
  const { role } = state
  if (role._tag !== "Holding" || role.stopUntilMillis === undefined || role.epoch !== event.epoch) {
    return [state, nothing]
  }
  const [closed, lost] = lose(state, role, "resigned", event.nowMillis)
  const [next, asked] = ask(closed, { _tag: "Release", epoch: role.epoch }, event.nowMillis)
  return [next, [...lost, ...asked]]
}

/** Ends the term. The cooldown after a resignation starts now, because only now can others take the lease. */
export const lose = (
  state: ContenderState,
  { epoch, stopUntilMillis, validUntilMillis }: Holding,
  reason: LossReason,
  nowMillis: number
): Step => [
  {
    ...coverOwnTerm(state, Math.min(nowMillis, validUntilMillis)),
    standBackUntilMillis:
      stopUntilMillis === undefined ? state.standBackUntilMillis : nowMillis + state.timing.cooldownMillis,
    role: { _tag: "Waiting" },
    vacantSinceMillis: Math.min(nowMillis, validUntilMillis),
    pending: undefined,
    observation: undefined,
    pollAtMillis: nowMillis
  },
  [{ _tag: "Lost", epoch, reason }]
]
