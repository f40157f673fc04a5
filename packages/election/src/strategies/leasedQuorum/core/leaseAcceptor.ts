/**
 * The acceptor of a leased quorum: which node gets this node's vote, and until when.
 *
 * Safety depends on three rules: only one grant is unexpired at a time, no epoch is granted to two bids, and the
 * promise is on disk before the response is sent.
 */
import {
  type GrantReport,
  type HolderRecord,
  isNewer,
  type LeaseRefusal,
  type LeaseRelease,
  type LeaseRequest
} from "./leaseMessages.ts"
import type { VotedUnder } from "./votedUnder.ts"

/** This node's vote on loan. */
export interface LeaseGrant {
  readonly holder: string
  /** The process of the holder: another one with its id gets nothing. */
  readonly run: string
  readonly epoch: number
  readonly expiresAtMillis: number
  readonly established: boolean
}

/** State of an acceptor; only `promised`, `lastingMillis` and `holders` survive a restart. */
export interface LeaseAcceptor {
  /** Highest epoch granted, 0 for none ever. */
  readonly promised: number
  readonly grant: LeaseGrant | undefined
  /** A moment kept free for the node that leadership is handed to. */
  readonly reserve: { readonly to: string; readonly untilMillis: number } | undefined
  /**
   * Grants nothing before: a grant from before the restart may still be valid at its holder. Not even a renewal: of a
   * copied machine the other process may have lent this vote to a later leader.
   */
  readonly bootUntilMillis: number
  /** The lease under which it last voted, if that is longer than its own. Other voters may still be using that one. */
  readonly earlierLeaseMillis: number | undefined
  readonly startedBlank: boolean
  /** It has no promise, and does not know whether it has lost one: see `blankVoter.ts`. */
  readonly isUnsure: boolean
  /** It last voted under another list, and may have missed further ones: see `changedList.ts`. */
  readonly listDoubt: ListDoubt | undefined
  /** `VotedUnder.lastingMillis`. 0 says that no leader has given out any lease. */
  readonly lastingMillis: number | undefined
  readonly holders?: HolderRecord | undefined
  /** Highest epoch that the last run of each member has released: a late duplicate of a request for it is refused. */
  readonly released: ReadonlyMap<string, { readonly run: string; readonly epoch: number }>
}

/** What a voter with a changed list has learnt since its start. */
export interface ListDoubt {
  readonly earlier: ReadonlyArray<string>
  /** The voters that have a promise, and run the earlier list or the new one. */
  readonly ofEarlier: ReadonlySet<string>
  /** The voters that run the new list. */
  readonly ofNew: ReadonlySet<string>
}

/** How long a grant lasts on the acceptor's clock, and how much earlier its holder stops. */
export interface LeaseTiming {
  readonly leaseMillis: number
  readonly guardMillis: number
}

/** How long to wait until a lease of so many ms has ended on every clock. */
export const outlastMillis = (millis: number, { guardMillis, leaseMillis }: LeaseTiming): number =>
  (millis * (leaseMillis + guardMillis)) / leaseMillis

/** A fresh or restarted acceptor. It waits out the longer of its lease and the one under which it last voted. */
export const startAcceptor = (
  { promised, voted }: { readonly promised: number; readonly voted?: VotedUnder | undefined },
  nowMillis: number,
  timing: LeaseTiming
): LeaseAcceptor => ({
  promised,
  grant: undefined,
  reserve: undefined,
  bootUntilMillis:
    nowMillis +
    Math.max(
      outlastMillis(timing.leaseMillis, timing),
      voted?.waitMillis ?? outlastMillis(voted?.leaseMillis ?? 0, timing)
    ),
  earlierLeaseMillis: voted !== undefined && voted.leaseMillis > timing.leaseMillis ? voted.leaseMillis : undefined,
  startedBlank: promised === 0,
  isUnsure: promised === 0,
  listDoubt: undefined,
  lastingMillis: voted?.lastingMillis,
  released: new Map()
})

/** Whether it must still allow for a vote that it gave before its start. */
export const isBooting = ({ bootUntilMillis, isUnsure, listDoubt }: LeaseAcceptor, nowMillis: number): boolean =>
  isUnsure || listDoubt !== undefined || nowMillis < bootUntilMillis

/** The grant while it lasts. */
export const activeGrant = ({ grant }: LeaseAcceptor, nowMillis: number): LeaseGrant | undefined =>
  grant !== undefined && nowMillis < grant.expiresAtMillis ? grant : undefined

/** The grant as told to others. */
export const reportGrant = (acceptor: LeaseAcceptor, nowMillis: number): GrantReport | null => {
  const grant = activeGrant(acceptor, nowMillis)
  if (grant === undefined) return null
  const { epoch, established, expiresAtMillis, holder } = grant
  return { holder, epoch, remainingMillis: expiresAtMillis - nowMillis, established }
}

/** Whom the acceptor keeps its vote for, while that lasts. */
export const reservedFor = ({ reserve }: LeaseAcceptor, nowMillis: number): string | undefined =>
  reserve !== undefined && nowMillis < reserve.untilMillis ? reserve.to : undefined

/** Whether the acceptor keeps its vote for somebody else than this member. */
export const isReservedForAnother = (acceptor: LeaseAcceptor, id: string, nowMillis: number): boolean => {
  const reserved = reservedFor(acceptor, nowMillis)
  return reserved !== undefined && reserved !== id
}

/** Decides on a bid or renewal. When `promised` grew it must be on disk before the verdict is sent. */
export const decideGrant = (
  acceptor: LeaseAcceptor,
  from: string,
  request: LeaseRequest,
  { nowMillis, leaseMillis }: { readonly nowMillis: number; readonly leaseMillis: number }
): readonly [LeaseAcceptor, "granted" | LeaseRefusal] => {
  const refused = refusal(acceptor, from, request, nowMillis)
  if (refused !== undefined) return [acceptor, refused]
  const established = request.kind === "renew" || (activeGrant(acceptor, nowMillis)?.established ?? false)
  return [
    {
      ...acceptor,
      promised: Math.max(acceptor.promised, request.epoch),
      grant: {
        holder: from,
        run: request.run,
        epoch: request.epoch,
        expiresAtMillis: nowMillis + leaseMillis,
        established
      },
      reserve: undefined,
      isUnsure: false,
      listDoubt: undefined,
      earlierLeaseMillis: request.kind === "renew" ? undefined : acceptor.earlierLeaseMillis,
      lastingMillis: lastingAfter(acceptor, request),
      holders: holdersAfter(acceptor.holders, request)
    },
    "granted"
  ]
}

/** A leader that gives out no leases leaves the record as it is. */
const lastingAfter = ({ lastingMillis: known }: LeaseAcceptor, { lastingMillis = 0 }: LeaseRequest) =>
  lastingMillis === 0 ? known : lastingMillis

/** A node of 2.0 may give out leases without a record, so a vote for it erases the copy. */
const holdersAfter = (known: HolderRecord | undefined, { holders }: LeaseRequest): HolderRecord | undefined => {
  if (holders === undefined) return undefined
  return holders !== null && isNewer(holders, known) ? holders : known
}

const refusal = (
  acceptor: LeaseAcceptor,
  from: string,
  { epoch, isSitting, kind, run }: LeaseRequest,
  nowMillis: number
): LeaseRefusal | undefined => {
  const mayJoin = acceptor.startedBlank || nowMillis >= acceptor.bootUntilMillis
  const joinsLeader = mayJoin && (kind === "renew" || isSitting === true)
  if (isBooting(acceptor, nowMillis) && !joinsLeader) return "booting"
  const grant = activeGrant(acceptor, nowMillis)
  if (grant !== undefined && !isOf(grant, from, run)) return "held"
  if (epoch <= releasedBy(acceptor, from, run)) return "closed"
  // A renewal is for an epoch that a quorum promised to its sender alone; a bid's epoch must be new, or be its own repeated.
  const oldestAccepted = kind === "renew" || grant?.epoch === epoch ? acceptor.promised : acceptor.promised + 1
  if (epoch < oldestAccepted) return "stale"
  return isReservedForAnother(acceptor, from, nowMillis) ? "reserved" : undefined
}

/** Whether a grant is lent to this process. */
export const isOf = (grant: LeaseGrant, holder: string, run: string): boolean =>
  grant.holder === holder && grant.run === run

const releasedBy = ({ released }: LeaseAcceptor, id: string, run: string): number => {
  const last = released.get(id)
  return last?.run === run ? last.epoch : 0
}

/** Frees the sender's grant, keeps a moment free for its chosen successor, and closes the epoch for late duplicates. */
export const acceptRelease = (
  acceptor: LeaseAcceptor,
  from: string,
  release: LeaseRelease,
  { nowMillis, reserveMillis }: { readonly nowMillis: number; readonly reserveMillis: number }
): LeaseAcceptor => {
  const { run } = release
  if (release.epoch <= releasedBy(acceptor, from, run)) return acceptor
  const grant = activeGrant(acceptor, nowMillis)
  const frees = grant === undefined || (isOf(grant, from, run) && grant.epoch <= release.epoch)
  return {
    ...acceptor,
    grant: frees ? undefined : grant,
    reserve:
      frees && release.reserveFor !== null
        ? { to: release.reserveFor, untilMillis: nowMillis + reserveMillis }
        : acceptor.reserve,
    released: new Map(acceptor.released).set(from, { run, epoch: release.epoch })
  }
}
