/**
 * The messages between the nodes of a leased quorum: plain JSON that fits in a heartbeat, with `null` for an absent
 * value.
 *
 * A grant belongs to a run, which is one process of a node.
 */

/** What `configOf` hashes. */
export type LeaseSettings = {
  readonly voters: ReadonlyArray<string>
  readonly leaseMillis: number
  readonly listVersion: number
}

/** One version of `EarlierGrants.holders`: see `holderRecord.ts`. */
export type HolderRecord = {
  readonly epoch: number
  /** Counts the texts of that epoch, from 1. */
  readonly number: number
  /** Absent if the leader did not know. */
  readonly text?: string
}

export const isNewer = (one: HolderRecord, other: HolderRecord | undefined): boolean =>
  other === undefined || one.epoch > other.epoch || (one.epoch === other.epoch && one.number > other.number)

/** For a receiver that may have other settings; see `otherLeaders.ts`. */
type Claiming = {
  readonly settings?: LeaseSettings
  /** The lease that the sender holds, bids for, or has voted for. */
  readonly claim?: GrantReport
}

/** Asks an acceptor for its grant, or (`query`) only for what it knows. */
export type LeaseRequest = Claiming & {
  readonly _tag: "Request"
  readonly kind: "bid" | "renew" | "query"
  /** 0 for a query. */
  readonly epoch: number
  /** Sender's clock before sending, in ms, returned unread in the answer: validity counts from here. */
  readonly sentAtMillis: number
  /** The sender's `configOf`, a hash of its voters and its lease; another one than the acceptor's own is refused. */
  readonly config: string
  /** The process that asks, see `runName`. */
  readonly run: string
  /** The sender knows an older process with its id, and lends no vote. */
  readonly yields?: boolean
  /** A query that another query prompted. It prompts no further one. */
  readonly asksBack?: boolean
  /** A bid of a leader whose lease is running. */
  readonly isSitting?: boolean
  /** How long the leases that the sender gives out may last; 0 while it gives out none. A query has none. */
  readonly lastingMillis?: number
  /** In a renewal: the sender's proof of death. See `provenDeath.ts`. */
  readonly proof?: string
  /** A text to store, or null for none. Absent from a node of 2.0. */
  readonly holders?: HolderRecord | null
}

/**
 * Why an acceptor said no: it just restarted, another holds its grant, the epoch is old, it keeps its vote for a
 * successor, it waits for a better candidate, the sender closed the epoch, or their configurations differ.
 */
export type LeaseRefusal = "booting" | "held" | "stale" | "reserved" | "deferred" | "closed" | "config"

/** An acceptor's grant as others learn it: a remaining time, since clocks are not shared. */
export type GrantReport = {
  readonly holder: string
  readonly epoch: number
  readonly remainingMillis: number
  /** The holder has renewed it, so it has won; before that it may be a bid that fails. */
  readonly established: boolean
}

/** Answer to a request; `verdict` is null for a query. */
export type LeaseAnswer = Claiming & {
  readonly _tag: "Answer"
  readonly kind: LeaseRequest["kind"]
  readonly epoch: number
  readonly sentAtMillis: number
  readonly verdict: "granted" | LeaseRefusal | null
  /** Highest epoch that the acceptor has promised or knows to be spent: a new bid must be higher. */
  readonly promised: number
  readonly grant: GrantReport | null
  /**
   * The acceptor sees a majority alive and lends its vote, so leadership may be handed to it: false while it waits
   * after a restart.
   */
  readonly seesQuorum: boolean
  /** False after it stepped down, for one cooldown, and while it cannot save promises. */
  readonly willing: boolean
  /** The process that answers. */
  readonly run: string
  /** As in a request. */
  readonly yields?: boolean
  /** The process that asked: another one with the same id may get this answer, and must not count it. */
  readonly asker: string
  /** Another process with the asker's id, which counts here instead, or runs beside it. */
  readonly rival?: string
  /**
   * In how many ms the acceptor forgets `rival`, if the rival has sent nothing since the asker appeared, as after a
   * restart.
   */
  readonly rivalMillis?: number
  /** A node that may lead with other settings. The acceptor refuses bids meanwhile, as `booting`. */
  readonly waitsFor?: string
  /** The acceptor had no promise when it first heard from the process that asks. */
  readonly wasBlank?: boolean
  /** See `leapToMillis.ts`. */
  readonly allowsLeap?: boolean
  /** The acceptor has a `listDoubt`. */
  readonly doubtsList?: boolean
  /** The acceptor has other settings, but still votes under the asker's. */
  readonly votesAsBefore?: boolean
  /** Until this process has voted under its own settings: the `configOf` its last vote, or empty without a promise. */
  readonly lastVote?: string
  /** The acceptor has heard of a member whose list omits the asker. */
  readonly isUnlisted?: boolean
  /** The acceptor's `earlierLeaseMillis`. */
  readonly earlierLeaseMillis?: number
  /** The acceptor's `lastingMillis`, if it knows one. */
  readonly lastingMillis?: number
  /** With a vote: the acceptor's copy, or null for none. Absent from a node of 2.0. */
  readonly holders?: HolderRecord | null
}

/** The sender will never hold `epoch` again; acceptors may keep their grant for `reserveFor` for a moment. */
export type LeaseRelease = {
  readonly _tag: "Release"
  readonly epoch: number
  readonly reserveFor: string | null
  /** The process that lets go. */
  readonly run: string
}

/** Any message of the protocol. */
export type LeaseMessage = LeaseRequest | LeaseAnswer | LeaseRelease

/**
 * Whether the acceptor refuses bids for a reason that can last seconds and that its grant doesn't show. Each bid costs
 * a term and a write to disk, so the asker waits for the answer to its next query instead.
 */
export const withholdsVote = ({ grant, verdict, waitsFor, yields }: LeaseAnswer): boolean =>
  yields === true ||
  waitsFor !== undefined ||
  verdict === "booting" ||
  verdict === "reserved" ||
  (verdict === "held" && grant === null)

/** The highest epoch that a message speaks of. */
export const epochIn = (message: LeaseMessage): number => {
  if (message._tag === "Release") return message.epoch
  const epoch = Math.max(message.epoch, message.claim?.epoch ?? 0)
  return message._tag === "Answer" ? Math.max(epoch, message.promised, message.grant?.epoch ?? 0) : epoch
}
