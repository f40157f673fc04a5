/** State, events and effects of one contender for a lease in a store, and the questions that can be asked of a state. */
import type { Death } from "../../../deaths/core/proofName.ts"
import type { Lease } from "../../../stores/LeaseStore.ts"
import { type ProvenDeath, usableDeath } from "./contender/death.ts"
import { earlyExpiryMillis, type Followers, type Following, type FollowReply, type FollowRequest } from "./failsafe.ts"

/** Timing of a contender. Contenders of one lease may differ in it: each waits for the holder's own `ttlMillis`. */
export interface ContenderTiming {
  /** How long a confirmed call makes this node hold the lease, counted from before the call was sent. */
  readonly ttlMillis: number
  /** How much earlier than that this node stops. */
  readonly guardMillis: number
  /**
   * How far the rate of a clock may be from true, as a fraction: how much longer than a holder's time to live a
   * contender waits.
   */
  readonly drift: number
  /** Longest pause between two polls of a lease that another holds. */
  readonly pollMillis: number
  /** How long a node that resigned stands back, unless another has led since. */
  readonly cooldownMillis: number
  /** How long a leader that steps down renews for work that does not stop; then it lets the lease run out. */
  readonly drainMillis: number
  /** Turns failsafe mode on: how long a leader may go on without the store. It is stored as the lease's time to live. */
  readonly outageMillis?: number | undefined
}

/** The lease as last read; undefined in a store that has none. */
export interface Observation {
  readonly lease: Lease | undefined
  /** Since when the same (epoch, seq) has been read, on this node's clock. */
  readonly sinceMillis: number
  /**
   * Whether this node has seen the holder take or renew the lease. A copy of a store names a holder that never writes
   * to it.
   */
  readonly isConfirmed?: boolean
  /** If the store has lost a later lease than this: it is not taken before this moment. */
  readonly lostUntilMillis?: number
}

/** What a contender asks of the store. */
export type LeaseCall =
  | { readonly _tag: "Read" }
  | {
      readonly _tag: "TakeOver"
      readonly from: Lease | undefined
      readonly epochMin: number
      /** `TakeOver.cover` of the store, on this node's clock. */
      readonly cover?: { readonly untilMillis: number; readonly ttlMillis: number }
    }
  | { readonly _tag: "Renew"; readonly epoch: number }
  /** `of` is a dead holder whose lease is released. Without it, the lease is this run's own. */
  | { readonly _tag: "Release"; readonly epoch: number; readonly of?: string }

/** What became of a call. */
export type LeaseAnswer =
  | { readonly _tag: "Found"; readonly lease: Lease | undefined }
  | { readonly _tag: "Taken"; readonly epoch: number }
  /** A renewal or a release was done. */
  | { readonly _tag: "Done" }
  /** The lease is not as the call supposed; nothing was changed. */
  | { readonly _tag: "Refused" }
  /** No answer, or an error, with what is known of it: it may have been done, may still be done later, or never. */
  | { readonly _tag: "Unknown"; readonly detail?: string }

/** A call that is under way. */
export interface PendingCall {
  readonly id: number
  readonly call: LeaseCall
  /** Before it was sent. */
  readonly sentAtMillis: number
}

/** Whether this node holds the lease, and until when. */
export type ContenderRole =
  | { readonly _tag: "Waiting" }
  | {
      readonly _tag: "Holding"
      readonly epoch: number
      /** This node leads before this moment of its own clock, never after. */
      readonly validUntilMillis: number
      readonly renewAtMillis: number
      /** While work stops, so that the lease can be released: until when to renew for it. Undefined otherwise. */
      readonly stopUntilMillis: number | undefined
      /** How long no node had led when this one took the lease. */
      readonly vacancyMillis?: number
      /** In failsafe mode it goes on without the store only after a renewal that was sent at this moment or later. */
      readonly settlesAtMillis?: number
      /** In failsafe mode: when the last call that the store confirmed was sent, and the listed followers. */
      readonly failsafe?: { readonly renewedAtMillis: number; readonly followers: Followers }
    }

/** The role of a node that holds the lease. */
export type Holding = Extract<ContenderRole, { readonly _tag: "Holding" }>

/** State of one contender. */
export interface ContenderState {
  /** This node. */
  readonly node: string
  /** This run of this node: what the store knows it by. */
  readonly holder: string
  readonly timing: ContenderTiming
  readonly role: ContenderRole
  readonly observation: Observation | undefined
  readonly death?: ProvenDeath | undefined
  /** Highest epoch seen; the next one taken lies above it, whatever became of the store. */
  readonly highestEpoch: number
  /** Whether the store keeps a released lease, so that a missing one was lost. */
  readonly keepsReleased?: boolean
  /**
   * The store has lost the lease or gone back to an earlier one: until then its last holder may not know, and still
   * lead.
   */
  readonly overlapUntilMillis?: number
  /** No node has led since this moment, if this node's last claim on the lease succeeds. */
  readonly vacantSinceMillis?: number
  /**
   * In failsafe mode: what the leader last replied, and the epoch that this node asked last, with the time to ask
   * again.
   */
  readonly following?: Following
  readonly asked?: { readonly epoch: number; readonly againAtMillis: number }
  /** In failsafe mode: when this node's cover ends, and until when it gives none. See `core/cover.ts`. */
  readonly coveredUntilMillis?: number
  readonly coverlessUntilMillis?: number
  /** Something else than a read has been asked since the lease was read: it must be read before it is claimed. */
  readonly mustRead: boolean
  readonly pending: PendingCall | undefined
  readonly nextCallId: number
  /** When to poll the lease next. */
  readonly pollAtMillis: number
  /** Before this moment the lease is not taken. */
  readonly standBackUntilMillis: number
  /** The last call was answered. */
  readonly reachable: boolean
  /** What was wrong with the last call, if it was not answered and that is known. */
  readonly lastError: string | undefined
}

/** What happens to a contender; `nowMillis` is its own monotonic clock, `random` is uniform in [0, 1). */
export type ContenderEvent =
  /** The moment that `dueAtMillis` named, or any other. */
  | { readonly _tag: "Tick"; readonly nowMillis: number; readonly random: number }
  | {
      readonly _tag: "Answered"
      readonly nowMillis: number
      readonly random: number
      readonly id: number
      readonly answer: LeaseAnswer
    }
  /** A follower's `Follow` has arrived. The effects contain a `Reply` if this node leads that term. */
  | {
      readonly _tag: "Followed"
      readonly nowMillis: number
      readonly random: number
      readonly request: FollowRequest
    }
  /** The leader's `Reply` to this run has arrived. */
  | {
      readonly _tag: "Replied"
      readonly nowMillis: number
      readonly random: number
      readonly reply: FollowReply
    }
  /** A holder is to renew ahead of its time. */
  | { readonly _tag: "RenewNow"; readonly nowMillis: number; readonly random: number }
  /** The process of this holder has died on this node's machine. */
  | {
      readonly _tag: "Died"
      readonly nowMillis: number
      readonly random: number
      readonly holder: string
      readonly death: Pick<Death, "isBeforeStart" | "leftMillis" | "wasSettled">
    }
  /** Leadership is to be given up; ignored by a node that does not lead. */
  | { readonly _tag: "StepDown"; readonly nowMillis: number; readonly random: number }
  /** The leader's work has ended after `StopLeading`. */
  | {
      readonly _tag: "WorkStopped"
      readonly nowMillis: number
      readonly random: number
      readonly epoch: number
    }

/** What the shell must do, in this order. */
export type ContenderEffect =
  /** Ask the store, without waiting for it here, and report the answer under this id. */
  | { readonly _tag: "Ask"; readonly id: number; readonly call: LeaseCall }
  /** In failsafe mode: send the request to the holder that it names. A call that fails needs no report. */
  | { readonly _tag: "Follow"; readonly request: FollowRequest }
  /** The reply to `Followed`. */
  | { readonly _tag: "Reply"; readonly reply: FollowReply }
  /** This node leads, with this fencing token. */
  | { readonly _tag: "Lead"; readonly epoch: number }
  /** Interrupt the leader's work, then report `WorkStopped`. */
  | { readonly _tag: "StopLeading"; readonly epoch: number }
  | { readonly _tag: "Lost"; readonly epoch: number; readonly reason: LossReason }
  /**
   * The store gave an epoch that is not above the highest seen, so it was put back in time, and this node does not lead
   * with it. Said once.
   */
  | { readonly _tag: "WentBack"; readonly epoch: number; readonly highestEpoch: number }

/**
 * Why leadership ended: not confirmed in time, not confirmed any more as work did not stop, found to be another's, or
 * released.
 */
export type LossReason = "expired" | "overdue" | "taken" | "resigned"

/** Whether this node leads at this moment of its clock; while its work stops it still does. */
export const isLeader = ({ role }: ContenderState, nowMillis: number): boolean =>
  role._tag === "Holding" && nowMillis < role.validUntilMillis

/** How long this node's leadership under an epoch lasts without another confirmation, in ms; 0 once it ended. */
export const leaseLeftMillis =
  (epoch: number) =>
  ({ role }: ContenderState, nowMillis: number): number =>
    role._tag === "Holding" && role.epoch === epoch ? Math.max(0, role.validUntilMillis - nowMillis) : 0

/** Whether the holder still renews at this moment. */
export const renews = ({ stopUntilMillis }: Holding, nowMillis: number): boolean =>
  stopUntilMillis === undefined || nowMillis < stopUntilMillis

/** Whether leadership is being given up: work is stopping, or a release has not been answered. */
export const isSteppingDown = ({ pending, role }: ContenderState): boolean =>
  (role._tag === "Holding" && role.stopUntilMillis !== undefined) ||
  (pending?.call._tag === "Release" && pending.call.of === undefined)

/** Who leads as far as this node knows: itself, or another whose lease it has seen renewed lately enough. */
export const knownLeader = (
  state: ContenderState,
  nowMillis: number
): { readonly holder: string; readonly epoch: number } | undefined => {
  const { node, role, observation } = state
  if (role._tag === "Holding") return isLeader(state, nowMillis) ? { holder: node, epoch: role.epoch } : undefined
  const lease = observation?.lease
  if (lease?.holder === undefined || nowMillis >= expiresAtMillis(state)) return undefined
  // A lease under our own name and not held is an earlier run's: it must not start this run's work.
  const holder = nodeOf(lease.holder)
  return holder === node ? undefined : { holder, epoch: lease.epoch }
}

/** `knownLeader`, but another node only once it was seen to take or renew the lease in this node's store. */
export const confirmedLeader = (state: ContenderState, nowMillis: number): ReturnType<typeof knownLeader> =>
  state.role._tag === "Holding" || state.observation?.isConfirmed === true ? knownLeader(state, nowMillis) : undefined

/** How long a holder that the store has forgotten may still lead, in ms; 0 when there is none. */
export const overlapLeftMillis = ({ overlapUntilMillis = -Infinity }: ContenderState, nowMillis: number): number =>
  Math.max(0, overlapUntilMillis - nowMillis)

/**
 * When we may treat the lease as expired: `ttl` after we last saw it change, by our own clock. A listed follower may do
 * so sooner, and so may a witness of the holder's death.
 */
export const expiresAtMillis = (state: ContenderState): number => {
  const { following, observation, timing } = state
  if (observation?.lostUntilMillis !== undefined) return observation.lostUntilMillis
  if (observation?.lease?.holder === undefined) return -Infinity
  const { lease, sinceMillis } = observation
  return Math.min(
    sinceMillis + lease.ttlMillis * (1 + timing.drift),
    earlyExpiryMillis(following, lease, sinceMillis, timing) ?? Infinity,
    usableDeath(state)?.atMillis ?? Infinity
  )
}

/**
 * When something is due next: a renewal, a poll, or the end of another node's lease; undefined while only an answer is
 * waited for.
 */
export const dueAtMillis = (state: ContenderState, nowMillis: number): number | undefined => {
  const { pending, role } = state
  const moments =
    role._tag === "Holding"
      ? [role.validUntilMillis, ...(pending === undefined && renews(role, nowMillis) ? [role.renewAtMillis] : [])]
      : [
          ...(pending === undefined ? [state.pollAtMillis] : []),
          ...[expiresAtMillis(state), state.asked?.againAtMillis ?? -Infinity].filter((moment) => moment > nowMillis)
        ]
  return moments.length === 0 ? undefined : Math.min(...moments)
}

/**
 * The holder's name in the store: the node, and which run of it, so that two runs are never taken for one. To 2.0, the
 * name of the run's proof of death is a part of the run.
 */
export const holderName = (node: string, run: string, proof?: string): string =>
  `${node}#${run}${proof === undefined ? "" : `.${proof}`}`

/** The proof of death in a holder's name. */
export const proofOf = (holder: string): string | undefined => /#[\da-z]+\.([\da-z-]+)$/.exec(holder)?.[1]

/** The node in a holder's name. */
export const nodeOf = (holder: string): string => {
  const end = holder.lastIndexOf("#")
  return end === -1 ? holder : holder.slice(0, end)
}
