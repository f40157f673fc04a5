/** State, events and effects of a leased quorum, and queries on the state. */
import { quorumSize } from "../../../core/quorumSize.ts"
import { type Contact, isLive } from "../../../leadership/core/liveness.ts"
import {
  type ConfigNews,
  electionConfig,
  listSuffix,
  type OtherConfigs
} from "../../../leadership/core/otherConfigs.ts"
import type { MemberRun, RunTiming } from "./incarnations.ts"
import { activeGrant, type LeaseAcceptor, type LeaseTiming } from "./leaseAcceptor.ts"
import type { GrantReport, HolderRecord, LeaseAnswer, LeaseMessage, LeaseSettings } from "./leaseMessages.ts"
import type { VotedUnder } from "./votedUnder.ts"

/** Timing of a leased quorum; every member must use the same. */
export interface LeasedQuorumTiming extends LeaseTiming {
  readonly heartbeatMillis: number
  readonly deadAfterMillis: number
  /** How long a candidate waits for each live member that is preferred to it. */
  readonly deferMillis: number
  /** How long a preferred member must have been alive before leadership is handed to it. */
  readonly cooldownMillis: number
  /** How long acceptors keep their vote for the chosen successor. */
  readonly reserveMillis: number
  /** How long a leader that steps down renews for work that does not stop; then it lets the lease run out. */
  readonly drainMillis: number
}

/** Votes counted for one epoch: per acceptor the send time of the newest request that it granted. */
export type Votes = ReadonlyMap<string, number>

/** A bid that waits for a quorum. */
export interface Bid {
  readonly epoch: number
  readonly sentAtMillis: number
  readonly votes: Votes
  /** No earlier epoch was known. */
  readonly isFirst: boolean
  /** Acceptors that said no: once a quorum is out of reach the bid is abandoned at once. */
  readonly refusedBy: ReadonlyArray<string>
}

/** Why a holder stops leading of its own will. */
export interface Stopping {
  readonly reason: "resigned" | "transferred" | "preferred" | "doubled" | "outranked"
  /** Whom leadership is handed to; undefined for anybody. */
  readonly to: string | undefined
  /** The epoch whose work was told to stop. */
  readonly epoch: number
  readonly renewUntilMillis: number
}

/** What this node is doing about leadership. */
export type LeaseRole =
  | { readonly _tag: "Follower" }
  | { readonly _tag: "Candidate"; readonly bid: Bid }
  | {
      readonly _tag: "Holder"
      readonly epoch: number
      /** The epoch under which this node began to lead: it has led without a gap since. */
      readonly sinceEpoch: number
      readonly votes: Votes
      /** This node leads before this moment of its own clock, never after. */
      readonly validUntilMillis: number
      readonly heldSinceMillis: number
      /** A bid for a higher epoch, when somebody promised past ours. */
      readonly rebid: Bid | undefined
      /** Hands over as soon as its work has stopped; it renews until then, within bounds. */
      readonly stopping: Stopping | undefined
    }

/** What a peer last answered. */
export interface PeerReport {
  readonly answeredAtMillis: number
  readonly grant: (GrantReport & { readonly expiresAtMillis: number }) | undefined
  readonly seesQuorum: boolean
  readonly willing: boolean
  /** It would refuse a bid of this node though its vote is not lent: see `withholdsVote`. */
  readonly withholds: boolean
  /** It has other settings, but still votes under ours. */
  readonly votesAsBefore: boolean
  readonly lastVote: LeaseAnswer["lastVote"]
  /** The node with other settings for which the peer is waiting. */
  readonly waitsFor: string | undefined
  /**
   * Another process with this node's id that the peer knows of, which of its processes said so, and until when that
   * holds.
   */
  readonly rival: { readonly run: string; readonly toldBy: string; readonly untilMillis: number } | undefined
}

/** When a member was heard from, and by which of its processes. */
export interface MemberContact extends Contact {
  readonly process: MemberRun
}

/** A node whose settings clash with ours may lead until `untilMillis`; see `otherLeaders.ts`. */
interface Claim {
  readonly holder: string
  readonly epoch: number
  /** False for a bid, which may yet fail. */
  readonly established: boolean
  readonly settings: LeaseSettings
  readonly untilMillis: number
}

/** A leader whose death could be proven. */
interface ProvableLeader {
  readonly holder: string
  readonly run: string
  readonly epoch: number
  readonly proof: string
}

/** What a candidate or a leader knows of the voters' copies in one epoch: see `holderRecord.ts`. */
export interface HolderCopies {
  readonly epoch: number
  /** The copies that came with the votes for the bid. */
  readonly found: ReadonlyMap<string, HolderRecord>
  /** By voter: the number of this epoch's text that it has stored; infinite for a voter of 2.0. */
  readonly stored: ReadonlyMap<string, number>
  /** What this node has written last. */
  readonly own?: HolderRecord
}

/** State of one node of a leased quorum. */
export interface LeasedQuorumState {
  readonly self: string
  /** This process: grants belong to it, not to the id. */
  readonly run: string
  /** This process's proof of death, if it has one. */
  readonly proof?: string | undefined
  /** The last leader that has named a proof, and the last whose death was proven. See `provenDeath.ts`. */
  readonly provable?: ProvableLeader
  readonly dead?: ProvableLeader
  readonly startedMillis: number
  /** The other process with this node's id that was reported last. */
  readonly namedRival: string | undefined
  /** Every member including self, sorted. */
  readonly members: ReadonlyArray<string>
  /** The version of `members`: see `voterList.ts`. */
  readonly listVersion: number
  /** What all members must agree on, as `configOf` writes it. */
  readonly config: string
  /** Nodes that have another configuration: members among them count as absent. */
  readonly others: OtherConfigs
  /** Members whose settings clash with ours. */
  readonly clashing: ReadonlyArray<string>
  /** Sorted by their end. */
  readonly claims: ReadonlyArray<Claim>
  readonly timing: LeasedQuorumTiming
  readonly contacts: ReadonlyMap<string, MemberContact>
  readonly acceptor: LeaseAcceptor
  readonly role: LeaseRole
  readonly peers: ReadonlyMap<string, PeerReport>
  /** While this node has no promise: the voters that it has not seen without one. See `blankVoter.ts`. */
  readonly awaited: ReadonlyArray<string>
  /** By member, the process that this node heard from while it had no promise. */
  readonly heardWhileBlank: ReadonlyMap<string, string>
  /** Whether the disk has this process's settings. */
  readonly hasVoted: boolean
  /** Until then, the settings of this node's last vote, if it knows them. See `earlierSettings.ts`. */
  readonly earlier: Omit<VotedUnder, "holders" | "lastingMillis" | "stoppedRuns"> | undefined
  /** While this node leads: how long the leases that it gives out may last; 0 while it gives out none. */
  readonly lastingMillis: number
  /** Each voter's `lastingMillis`, as it came with its vote for `epoch`. */
  readonly lastingAt: { readonly epoch: number; readonly voters: ReadonlyMap<string, number | undefined> }
  readonly copies: HolderCopies
  /** No bid is for a lower epoch: see `clockTerm.ts`. */
  readonly epochMin: number
  /** The voters that allow epochs in milliseconds: see `leapToMillis.ts`. */
  readonly allowingLeap: ReadonlySet<string>
  /** Highest epoch heard of anywhere. */
  readonly highestEpoch: number
  /**
   * Bids must be above this epoch, which a second process of some member, or a leader with other settings, may have
   * used.
   */
  readonly spentEpoch: number
  /** Since when a bid of ours could win; undefined while it could not. */
  readonly openSinceMillis: number | undefined
  readonly backOffUntilMillis: number
  /**
   * Bids of this node in a row that ran out of time and that nobody refused; each makes the next one wait twice as
   * long.
   */
  readonly lateBids: number
  /** After stepping down, every willing member comes first until this moment. */
  readonly unwillingUntilMillis: number
  /** By member, until when another member's list counts as omitting it. Such a member stands back likewise. */
  readonly unlisted: ReadonlyMap<string, number>
  /** This node is to lead only while no other member can: every willing member comes first until it says otherwise. */
  readonly standsAside: boolean
  /** The last promise could not be saved; until one is, every willing member comes first likewise. */
  readonly cannotSave: boolean
}

/** What happens to a node; `nowMillis` is its own monotonic clock, `random` is uniform in [0, 1). */
export type LeasedQuorumEvent =
  /** A timer, several times per heartbeat: notices expiry, bids, gives up on bids, hands over. */
  | { readonly _tag: "Poll"; readonly nowMillis: number; readonly random: number }
  /** A heartbeat is due: renew, or ask what others know. */
  | { readonly _tag: "Beat"; readonly nowMillis: number }
  | {
      readonly _tag: "Received"
      readonly nowMillis: number
      readonly from: string
      readonly message: LeaseMessage
    }
  /** A node, member or not, says what it has configured. */
  | {
      readonly _tag: "ConfigHeard"
      readonly nowMillis: number
      readonly from: string
      readonly config: string
    }
  /** A node has proven the death of the leader with this proof. */
  | { readonly _tag: "Died"; readonly nowMillis: number; readonly proof: string }
  /** A later list of voters, with this node in it, is on this node's disk. */
  | {
      readonly _tag: "Relisted"
      readonly nowMillis: number
      readonly members: ReadonlyArray<string>
      readonly listVersion: number
    }
  /**
   * Leadership is to be handed over, to `to` or the best other member; ignored when this node does not lead or `to` is
   * no other member.
   */
  | { readonly _tag: "StepDown"; readonly nowMillis: number; readonly to: string | undefined }
  /** This node is from now on to lead only while no other member can, or may lead again like any other. */
  | { readonly _tag: "StandAside"; readonly nowMillis: number; readonly aside: boolean }
  /** The leader's work has ended after `StopLeading`. */
  | { readonly _tag: "WorkStopped"; readonly nowMillis: number; readonly epoch: number }
  /** The leader gives out leases that last this long, to these holders, and later leaders must know. */
  | {
      readonly _tag: "Grants"
      readonly nowMillis: number
      readonly lastingMillis: number
      readonly holders?: string | undefined
    }
  /** A promise could not be saved: the step that made it did not happen, and the next bid waits a heartbeat. */
  | { readonly _tag: "SaveFailed"; readonly nowMillis: number }

/** What the shell must do, in this order. */
export type LeasedQuorumEffect =
  /** Put both on disk, with fsync, before the effects that follow. */
  | { readonly _tag: "Persist"; readonly promised: number; readonly voted: VotedUnder }
  | { readonly _tag: "Send"; readonly to: string; readonly message: LeaseMessage }
  /** This node leads with this fencing token; a higher one may follow while it leads. */
  | { readonly _tag: "Lead"; readonly epoch: number }
  /** Interrupt the leader's work, then report `WorkStopped`. */
  | { readonly _tag: "StopLeading"; readonly epoch: number; readonly stopping: Stopping }
  /** Leadership has ended. */
  | { readonly _tag: "Lost"; readonly epoch: number; readonly reason: LossReason }
  | ConfigNews
  | Doubled
  /** This node has begun to wait for a leader with other settings. */
  | { readonly _tag: "OtherLeader"; readonly leader: string; readonly settings: LeaseSettings }
  /** A member's message was not counted, as no election can have come to its epoch. */
  | { readonly _tag: "Ignored"; readonly from: string; readonly epoch: number }

/** Two processes have the id of one node; `id` may be this node's own. Said once for each pair. */
export interface Doubled {
  readonly _tag: "Doubled"
  readonly id: string
  /** The one that was started first, and goes on. */
  readonly elder: string
  readonly younger: string
}

/** Why leadership ended: the lease ran out, ran out while work did not stop, or was released on purpose. */
export type LossReason = "expired" | "overdue" | Stopping["reason"]

/**
 * What members must have in common before one may vote for another: the member list, its version and the lease. A
 * shorter lease at an acceptor than at the holder would let two lead.
 */
export const configOf = (
  members: ReadonlyArray<string>,
  { leaseMillis }: Pick<LeaseTiming, "leaseMillis">,
  listVersion = 0
): string => electionConfig(members, `leased ${leaseMillis} ms${listSuffix(listVersion)}`)

/** When another process of a member is over, and when it is beside the first. */
export const runTimingOf = ({ guardMillis, heartbeatMillis, leaseMillis }: LeasedQuorumTiming): RunTiming => ({
  overMillis: leaseMillis + guardMillis + heartbeatMillis,
  besideMillis: 2 * heartbeatMillis
})

/** Whether a peer knows an older process with this node's id: then this one neither votes nor leads. */
export const isYounger = ({ peers, run }: LeasedQuorumState, nowMillis: number): boolean => {
  for (const { rival } of peers.values())
    if (rival !== undefined && rival.run < run && nowMillis < rival.untilMillis) return true
  return false
}

/**
 * Whether this process lends no vote, as the younger of two with its id. One that still stops leading relies on its
 * own.
 */
export const yieldsVote = (state: LeasedQuorumState, nowMillis: number): boolean =>
  isYounger(state, nowMillis) && !isLeader(state, nowMillis)

/** Whether this node leads at this moment of its clock; while its work stops it still does. */
export const isLeader = ({ role }: LeasedQuorumState, nowMillis: number): boolean =>
  role._tag === "Holder" && nowMillis < role.validUntilMillis

/** How long this node's leadership under an epoch lasts without another vote, in ms; 0 once it ended. */
export const leaseLeftMillis =
  (epoch: number) =>
  ({ role }: LeasedQuorumState, nowMillis: number): number =>
    role._tag === "Holder" && role.epoch === epoch ? Math.max(0, role.validUntilMillis - nowMillis) : 0

/**
 * What a quorum of this epoch remembers of earlier leaders' leases; any two quorums share a voter. Undefined during a
 * bid for a later epoch.
 */
export const earlierLasting =
  (epoch: number) =>
  ({ lastingAt }: LeasedQuorumState): { readonly millis: number; readonly isNone: boolean } | undefined => {
    if (lastingAt.epoch !== epoch) return undefined
    const all = [...lastingAt.voters.values()]
    return { millis: Math.max(0, ...all.map((millis) => millis ?? 0)), isNone: all.every((millis) => millis === 0) }
  }

/** Whether a quorum has stored at least this `lastingMillis` under this epoch. */
export const isLastingStored = ({ lastingAt, members }: LeasedQuorumState, epoch: number, millis: number): boolean =>
  lastingAt.epoch === epoch &&
  [...lastingAt.voters.values()].filter((stored = 0) => stored >= millis).length >= quorumSize(members.length)

/** The epoch since which this node has led without a gap, when it is an earlier one than this. */
export const continuedEpoch =
  (epoch: number) =>
  ({ role }: LeasedQuorumState): number | undefined =>
    role._tag === "Holder" && role.epoch === epoch && role.sinceEpoch < epoch ? role.sinceEpoch : undefined

/**
 * Members heard of lately, self included, sorted. One with another configuration counts only while it votes under this
 * node's.
 */
export const liveMembers = (state: LeasedQuorumState, nowMillis: number): ReadonlyArray<string> =>
  state.members.filter(
    (id) =>
      id === state.self ||
      ((!state.others.has(id) || state.peers.get(id)?.votesAsBefore === true) &&
        isLive(state.contacts.get(id), nowMillis, state.timing.deadAfterMillis))
  )

/** Whether another member's list has lately omitted this member. */
export const isUnlisted = ({ unlisted }: LeasedQuorumState, id: string, nowMillis: number): boolean =>
  nowMillis < (unlisted.get(id) ?? -Infinity)

/** Whether a majority of the members is alive as this node sees it. */
export const seesQuorum = (state: LeasedQuorumState, nowMillis: number): boolean =>
  liveMembers(state, nowMillis).length >= quorumSize(state.members.length)

/** Who leads as far as this node knows: itself, or the holder of the newest established grant it heard of. */
export const knownLeader = (
  state: LeasedQuorumState,
  nowMillis: number
): { readonly holder: string; readonly epoch: number } | undefined => {
  const { role } = state
  if (role._tag === "Holder") return isLeader(state, nowMillis) ? { holder: state.self, epoch: role.epoch } : undefined
  let best: { readonly holder: string; readonly epoch: number } | undefined
  const consider = (grant: { holder: string; epoch: number; established: boolean } | undefined): void => {
    if (
      grant?.established === true &&
      grant.holder !== state.self &&
      state.members.includes(grant.holder) &&
      (best === undefined || grant.epoch > best.epoch)
    )
      best = grant
  }
  consider(activeGrant(state.acceptor, nowMillis))
  for (const { grant } of state.peers.values()) {
    if (grant !== undefined && nowMillis < grant.expiresAtMillis) consider(grant)
  }
  return best
}
