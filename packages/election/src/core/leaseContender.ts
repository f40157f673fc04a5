/**
 * One contender for a lease in a store that compares and sets: takes the lease when it is free, renews it, and stops in time.
 *
 * No two clocks are ever compared. A holder leads until its time to live, counted from before the last call that the store confirmed, less
 * a guard. A contender takes a held lease over once it has seen the same (epoch, seq) for longer than that time to live, and only
 * if it is still the same in the store. An epoch that has ended is never held again. Rules A-* of the specification.
 */
import {
  coverOf,
  coverOwnTerm,
  coverUntil,
  givesCovers,
  isCovered,
  noteFollower,
  settleMillis
} from "../lease/core/cover.ts"
import {
  dropSilent,
  failsafeUntilMillis,
  followIntervalMillis,
  type FollowReply,
  type FollowRequest,
  isSameTerm,
  listFollower,
  takeReply
} from "../lease/core/failsafe.ts"
import {
  type ContenderEffect,
  type ContenderEvent,
  type ContenderRole,
  type ContenderState,
  type ContenderTiming,
  expiresAtMillis,
  type Holding,
  isLeader,
  type LeaseAnswer,
  type LeaseCall,
  type Lease,
  type LossReason,
  type PendingCall,
  renews
} from "./leaseContenderState.ts"

type Step = readonly [ContenderState, ReadonlyArray<ContenderEffect>]

const nothing: ReadonlyArray<ContenderEffect> = []
const waiting: ContenderRole = { _tag: "Waiting" }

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
  role: waiting,
  sighting: undefined,
  highestEpoch: 0,
  mustRead: false,
  pending: undefined,
  nextCallId: 0,
  lookAtMillis: options.nowMillis,
  standBackUntilMillis: options.nowMillis,
  reachable: false,
  trouble: undefined
})

/** One event in, the next state and what to do out. */
export const stepContender = (state: ContenderState, event: ContenderEvent): Step => {
  // Whatever happens, a lease that has ended has ended first: an answer that comes too late revives nothing.
  if (state.role._tag === "Holding" && !isLeader(state, event.nowMillis)) {
    const { nowMillis } = event
    const reason = renews(state.role, nowMillis) ? "expired" : "overdue"
    const [lost, effects] = lose(state, state.role, reason, nowMillis)
    const [next, more] = stepContender(lost, event)
    return [next, [...effects, ...more]]
  }
  const [next, effects] = react(state, event)
  const [asking, requests] = follow(next, event.nowMillis)
  return [extend(asking), requests.length === 0 ? effects : [...effects, ...requests]]
}

const react = (state: ContenderState, event: ContenderEvent): Step => {
  switch (event._tag) {
    case "Tick":
      return tick(state, event)
    case "Answered":
      return event.id === state.pending?.id ? answered(state, event) : [state, nothing]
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

const replied = (state: ContenderState, reply: FollowReply, nowMillis: number): ContenderState => {
  if (!isSameTerm(reply, state.sighting?.lease)) return state
  const following = takeReply(state.following, reply, nowMillis, state.timing)
  const next = { ...state, following }
  return following.reply.covers === true ? coverUntil(next, following.listedUntilMillis) : next
}

/** In failsafe mode, asks a holder that writes to this store to list this node. */
const follow = (state: ContenderState, nowMillis: number): Step => {
  const { asked, following, holder: follower, sighting, timing } = state
  if (timing.outageMillis === undefined || sighting?.isConfirmed !== true) return [state, nothing]
  const { epoch = 0, holder = follower } = sighting.lease ?? {}
  if (holder === follower || (asked?.epoch === epoch && nowMillis < asked.againAtMillis))
    return [state, nothing]
  const reply = isSameTerm(following?.reply, sighting.lease) ? following?.reply : undefined
  const request = {
    holder,
    epoch,
    follower,
    sentAtMillis: nowMillis,
    ttlMillis: timing.ttlMillis,
    ...(reply && { confirms: reply.repliedAtMillis })
  }
  return [
    { ...state, asked: { epoch, againAtMillis: nowMillis + followIntervalMillis(timing) } },
    [{ _tag: "Follow", request }]
  ]
}

/** A leader that no longer renews binds no follower either, so that its lease runs out. */
const followed = (state: ContenderState, request: FollowRequest, nowMillis: number): Step => {
  const { holder, role, timing } = state
  if (role._tag !== "Holding" || role.failsafe === undefined) return [state, nothing]
  const { epoch, failsafe } = role
  if (!isSameTerm(request, { holder, epoch }) || !renews(role, nowMillis)) return [state, nothing]
  const followers = listFollower(failsafe.followers, request, nowMillis)
  const { sentAtMillis } = request
  return [
    { ...state, role: { ...role, failsafe: { ...failsafe, followers } } },
    [
      {
        _tag: "Reply",
        reply: {
          holder,
          epoch,
          sentAtMillis,
          repliedAtMillis: nowMillis,
          ttlMillis: timing.ttlMillis,
          covers: givesCovers(state, nowMillis)
        }
      }
    ]
  ]
}

/** In failsafe mode a leader that has settled leads beyond its last renewal. The end may also come closer: when the first follower is listed. */
const extend = (state: ContenderState): ContenderState => {
  const { role, timing } = state
  const { outageMillis } = timing
  if (outageMillis === undefined || role._tag !== "Holding" || role.failsafe === undefined) return state
  const { followers, renewedAtMillis } = role.failsafe
  if (renewedAtMillis < (role.settlesAtMillis ?? -Infinity)) return state
  const failsafeUntil = failsafeUntilMillis(followers, renewedAtMillis, { ...timing, outageMillis })
  const validUntilMillis = Math.max(
    renewedAtMillis + timing.ttlMillis - timing.guardMillis,
    Math.min(failsafeUntil, role.stopUntilMillis ?? Infinity)
  )
  return { ...state, role: { ...role, validUntilMillis } }
}

type Moment = { readonly nowMillis: number; readonly random: number }

const tick = (state: ContenderState, { nowMillis }: Moment): Step => {
  if (state.pending !== undefined) return [state, nothing]
  if (state.role._tag === "Holding") {
    return nowMillis >= state.role.renewAtMillis && renews(state.role, nowMillis)
      ? ask(state, { _tag: "Renew", epoch: state.role.epoch }, nowMillis)
      : [state, nothing]
  }
  const claim = state.mustRead ? undefined : claimOn(state, nowMillis)
  if (claim !== undefined)
    return ask({ ...state, vacantSinceMillis: vacantSince(state, nowMillis) }, claim, nowMillis)
  return nowMillis >= state.lookAtMillis ? ask(state, { _tag: "Read" }, nowMillis) : [state, nothing]
}

/** What to do about the lease as it was last seen, if anything. */
const claimOn = (state: ContenderState, nowMillis: number): LeaseCall | undefined => {
  const { highestEpoch, holder, sighting, standBackUntilMillis } = state
  if (sighting === undefined || nowMillis < (sighting.lostUntilMillis ?? -Infinity)) return undefined
  const { lease } = sighting
  const isOurs = lease?.holder === holder
  const standsBack = nowMillis < standBackUntilMillis
  // Ours, and not held: a takeover or a release whose answer was lost. Its epoch is over, the lease is not.
  if (isOurs && standsBack) return { _tag: "Release", epoch: lease.epoch }
  return !standsBack && (isOurs || nowMillis >= expiresAtMillis(state))
    ? { _tag: "TakeOver", from: lease, epochMin: highestEpoch + 1, ...coverOf(state) }
    : undefined
}

/** Since when no node can have led, by the lease as it was last seen. A lease in our name has had no other holder since we lost or claimed it. */
const vacantSince = (state: ContenderState, nowMillis: number): number => {
  const holder = state.sighting?.lease?.holder
  if (holder === undefined) return nowMillis
  return holder === state.holder ? (state.vacantSinceMillis ?? nowMillis) : expiresAtMillis(state)
}

const answered = (state: ContenderState, event: Moment & { readonly answer: LeaseAnswer }): Step => {
  const { pending, role, timing } = state
  if (pending === undefined) return [state, nothing]
  const { answer, nowMillis, random } = event
  const idle: ContenderState = {
    ...state,
    pending: undefined,
    reachable: answer._tag !== "Unknown",
    trouble: answer._tag === "Unknown" ? answer.detail : undefined
  }
  switch (answer._tag) {
    case "Found": {
      const [next, effects] = tick(
        scheduleRead(seen(idle, answer.lease, nowMillis), event, timing.pollMillis),
        event
      )
      // A store that refuses writes still answers reads. Only the takeover shows whether the trouble is over.
      const isInDoubt = state.trouble !== undefined && next.pending?.call._tag === "TakeOver"
      return [isInDoubt ? { ...next, reachable: false, trouble: state.trouble } : next, effects]
    }
    case "Taken":
      return taken(idle, answer.epoch, pending, event)
    case "Done":
      return role._tag === "Holding"
        ? [{ ...idle, role: confirmed(idle, role, pending.sentAtMillis) }, nothing]
        : [scheduleRead(idle, event, timing.pollMillis), nothing]
    case "Refused":
      return role._tag === "Holding"
        ? lose(idle, role, "taken", nowMillis)
        : [scheduleRetry(idle, event), nothing]
    case "Unknown":
      return role._tag === "Holding"
        ? [{ ...idle, role: { ...role, renewAtMillis: nowMillis + retryMillis(idle, random) } }, nothing]
        : [scheduleRetry(idle, event), nothing]
  }
}

const seen = (state: ContenderState, lease: Lease | undefined, nowMillis: number): ContenderState => {
  const { sighting } = state
  const isSame =
    sighting !== undefined && sighting.lease?.epoch === lease?.epoch && sighting.lease?.seq === lease?.seq
  const isAnothers = lease?.holder !== undefined && lease.holder !== state.holder
  return {
    ...state,
    ...(!isSame && changed(state, lease, nowMillis)),
    highestEpoch: Math.max(state.highestEpoch, lease?.epoch ?? 0),
    mustRead: false,
    // Another has led, so whoever resigned is as good a candidate as any.
    standBackUntilMillis: isAnothers ? nowMillis : state.standBackUntilMillis
  }
}

const changed = (
  state: ContenderState,
  lease: Lease | undefined,
  nowMillis: number
): Pick<ContenderState, "overlapUntilMillis" | "sighting"> => {
  // A change happened no later than it was read; when it was asked for, the holder may not have renewed yet.
  const sighting = { lease, sinceMillis: nowMillis, isConfirmed: isConfirmed(state, lease) }
  const { drift, outageMillis, ttlMillis } = state.timing
  const after = (millis: number) => nowMillis + millis * (1 + drift)
  if (!wasForgotten(state, lease)) {
    // In failsafe mode, a node that writes after a loss had a cover or has waited. So a long wait is over for the others too.
    return outageMillis === undefined || state.overlapUntilMillis === undefined
      ? { sighting }
      : { sighting, overlapUntilMillis: Math.min(state.overlapUntilMillis, after(ttlMillis)) }
  }
  // The forgotten holder renewed no later than now.
  const storedMillis = state.sighting?.lease?.ttlMillis ?? ttlMillis
  if (outageMillis === undefined || state.highestEpoch === 0)
    return { sighting, overlapUntilMillis: after(storedMillis) }
  // Without a cover this node would not use the lease for long, so it leaves the lease to a node that has one.
  const covered = isCovered(state, nowMillis)
  const overlapUntilMillis = after(covered ? ttlMillis : Math.max(outageMillis, storedMillis))
  const isFree = covered && lease?.holder === undefined
  const lostUntilMillis = isFree ? (state.following?.boundUntilMillis ?? nowMillis) : overlapUntilMillis
  return { sighting: { ...sighting, lostUntilMillis }, overlapUntilMillis }
}

/** Whether a change shows that the holder writes to this store: it has renewed the lease, or has just taken it. */
const isConfirmed = ({ highestEpoch, sighting }: ContenderState, lease: Lease | undefined): boolean => {
  if (lease?.holder === undefined) return false
  const before = sighting?.lease
  if (before?.holder === lease.holder && before.epoch === lease.epoch)
    return sighting?.isConfirmed === true || lease.seq > before.seq
  const isFirstRead = sighting === undefined && highestEpoch === 0
  return lease.seq === 1 && !isFirstRead
}

/** Whether the store has lost the lease, or shows an earlier one than before. */
const wasForgotten = (
  { highestEpoch, keepsReleased, sighting }: ContenderState,
  lease: Lease | undefined
): boolean =>
  lease === undefined ? keepsReleased === true : lease.epoch < (sighting?.lease?.epoch ?? highestEpoch)

/**
 * Leads, unless the answer took the whole lease, which proves nothing any more, or the epoch is none that rises, since the store was put back
 * in time. Then the lease is found to be ours and taken anew.
 */
const taken = (
  state: ContenderState,
  epoch: number,
  { call, sentAtMillis }: PendingCall,
  event: Moment
): Step => {
  const next = { ...state, highestEpoch: Math.max(state.highestEpoch, epoch), sighting: undefined }
  const { overlapUntilMillis = -Infinity, vacantSinceMillis = sentAtMillis } = state
  const vacant: Holding = {
    _tag: "Holding",
    epoch,
    validUntilMillis: -Infinity,
    renewAtMillis: 0,
    stopUntilMillis: undefined,
    vacancyMillis: Math.max(0, sentAtMillis - Math.max(vacantSinceMillis, overlapUntilMillis)),
    // A new process at an empty store knows of no term before its own.
    ...(state.highestEpoch > 0 && {
      settlesAtMillis: Math.max(event.nowMillis, overlapUntilMillis) + settleMillis(state.timing)
    })
  }
  const leading = { ...next, role: confirmed(next, vacant, sentAtMillis) }
  const { highestEpoch } = state
  if (isLeader(leading, event.nowMillis) && epoch > highestEpoch) return [leading, [{ _tag: "Lead", epoch }]]
  // From then on it takes over from itself, until the epochs have risen far enough.
  const isNews = epoch <= highestEpoch && call._tag === "TakeOver" && call.from?.holder !== state.holder
  // The sighting stays, so that the low epoch does not count as another loss.
  const retrying = epoch > highestEpoch ? next : state
  return [scheduleRetry(retrying, event), isNews ? [{ _tag: "WentBack", epoch, highestEpoch }] : nothing]
}

/** The lease counts from before the call was sent, whenever its answer came. */
const confirmed = ({ timing }: ContenderState, role: Holding, sentAtMillis: number): Holding => ({
  ...role,
  validUntilMillis: Math.max(role.validUntilMillis, sentAtMillis + timing.ttlMillis - timing.guardMillis),
  renewAtMillis: sentAtMillis + timing.ttlMillis / 3,
  ...(timing.outageMillis !== undefined && {
    failsafe: {
      renewedAtMillis: sentAtMillis,
      followers: dropSilent(role.failsafe?.followers ?? new Map(), sentAtMillis, timing)
    }
  })
})

/** Keeps the lease while the work stops, for the drain time at most. */
const stepDown = (state: ContenderState, { nowMillis }: Moment): Step => {
  const { role, timing } = state
  if (role._tag !== "Holding" || role.stopUntilMillis !== undefined) return [state, nothing]
  return [
    { ...state, role: { ...role, stopUntilMillis: nowMillis + timing.drainMillis } },
    [{ _tag: "StopLeading", epoch: role.epoch }]
  ]
}

/** The epoch is closed before the release is sent: from then on an answer to a renewal means nothing. */
const workStopped = (state: ContenderState, event: Moment & { readonly epoch: number }): Step => {
  const { role } = state
  if (role._tag !== "Holding" || role.stopUntilMillis === undefined || role.epoch !== event.epoch) {
    return [state, nothing]
  }
  const [closed, lost] = lose(state, role, "resigned", event.nowMillis)
  const [next, asked] = ask(closed, { _tag: "Release", epoch: role.epoch }, event.nowMillis)
  return [next, [...lost, ...asked]]
}

/** Who stepped down stands back from now, not from when it was asked: only now can others take the lease. */
const lose = (
  state: ContenderState,
  { epoch, stopUntilMillis, validUntilMillis }: Holding,
  reason: LossReason,
  nowMillis: number
): Step => [
  {
    ...coverOwnTerm(state, Math.min(nowMillis, validUntilMillis)),
    standBackUntilMillis:
      stopUntilMillis === undefined ? state.standBackUntilMillis : nowMillis + state.timing.cooldownMillis,
    role: waiting,
    vacantSinceMillis: Math.min(nowMillis, validUntilMillis),
    pending: undefined,
    sighting: undefined,
    lookAtMillis: nowMillis
  },
  [{ _tag: "Lost", epoch, reason }]
]

const ask = (state: ContenderState, call: LeaseCall, nowMillis: number): Step => {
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

/** Contenders that started together do not stay in step. */
const scheduleRead = (
  state: ContenderState,
  { nowMillis, random }: Moment,
  pauseMillis: number
): ContenderState => ({
  ...state,
  lookAtMillis: nowMillis + pauseMillis * (0.8 + 0.2 * random)
})

const scheduleRetry = (state: ContenderState, event: Moment): ContenderState =>
  scheduleRead(state, event, Math.min(state.timing.pollMillis, retryMillis(state, event.random)))

/** Several tries fit between a renewal that failed and the end of the lease. */
const retryMillis = ({ timing }: ContenderState, random: number): number =>
  (timing.ttlMillis / 12) * (0.5 + 0.5 * random)
