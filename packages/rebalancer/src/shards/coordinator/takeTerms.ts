/**
 * Gives the coordinator of shards a term above all that this node or its hosts have seen, also when the election's
 * store was emptied or restored.
 *
 * A leader that the store has forgotten may not know yet, and still give out leases. Its successor starts only when
 * that is over.
 *
 * A coordinator records how long its leases last before it gives one out, and its successor waits for that long. So a
 * deploy may shorten the lease, and nobody waits for a prompt restart after an orderly stop. The record also names the
 * hosts (`core/hostRecord.ts`). A successor trusts those names only if nothing suggests that the election has forgotten
 * a coordinator.
 */
import { type EarlierGrants, Election, LeaderLease, LeadershipLost } from "@coterie/election"
import { leaseClock } from "@coterie/election/internal/driveCore"
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Duration, Effect, Schema, type Scope, Semaphore } from "effect"

import type { CoordinatorOptions } from "./core/coordinatorState.ts"

/** A term in which this node coordinates. */
export interface Term extends Omit<CoordinatorOptions, "id" | "timing"> {
  readonly lease: LeaderLease["Service"]
  /** Replaces the record of hosts. Returns once every later coordinator will know, and never if the term ends first. */
  readonly recordHosts: (hosts: string | undefined) => Effect.Effect<void>
  /** The last record of this term. If every lease has ended, the next coordinator need not wait. */
  readonly recordEnd: (end: {
    readonly hosts: string | undefined
    readonly haveAllEnded: boolean
  }) => Effect.Effect<void>
}

/**
 * Runs `coordinate` whenever this node leads, with leases that last `leaseMillis`. When `coordinate` returns the term
 * of a host that obeys a forgotten coordinator, it runs again with a higher term.
 */
export const takeTerms = Effect.fnUntraced(function* (
  leaseMillis: number,
  coordinate: (term: Term) => Effect.Effect<number, never, Scope.Scope>
) {
  const election = yield* Election
  const nowMillis = yield* leaseClock
  const termAtStart = (yield* election.leadership).term
  const failOverMillis = Duration.toMillis(election.failOver ?? Duration.zero)
  let highest = 0
  let lastTerm: number | undefined

  const lead = Effect.gen(function* () {
    const lease = yield* LeaderLease
    const wonAtMillis = yield* nowMillis
    let { overlap = Duration.zero } = lease
    // Under a leadership that began before this call, an earlier layer of this process may have coordinated. So may a run that a defect ended.
    let vacancyMillis =
      lease.term > termAtStart && lease.term !== lastTerm ? Duration.toMillis(lease.vacancy ?? Duration.zero) : 0
    lastTerm = lease.term
    // A new store has no lease either.
    const isLong = Duration.isGreaterThan(overlap, election.failOver ?? Duration.zero)
    if ((highest > 0 || isLong) && Duration.isPositive(overlap))
      yield* Effect.logWarning(forgotten, { highest, waitMillis: Math.ceil(Duration.toMillis(overlap)) })
    for (let isOutranked = false; ;) {
      const earlier = yield* lease.grants?.earlier ?? Effect.succeed(unknownGrants)
      const isRemembered =
        !isOutranked && election.survivesRestarts === true && highest <= (earlier.smallTerm ?? Infinity)
      const { earlierHosts, earlierMillis } = earlierLeases(earlier, {
        isRemembered,
        overlap,
        leaseMillis,
        failOverMillis
      })
      const recordedTerm = earlier.smallTerm === undefined ? undefined : Math.max(earlier.smallTerm, highest)
      const term = yield* drawTerm(lease, highest)
      highest = term
      const record = (millis: number, holders: string | undefined) =>
        lease.grants?.record({ smallTerm: term, lasting: Duration.millis(millis), holders }) ?? Effect.void
      yield* record(Math.max(earlierMillis, leaseMillis), earlierHosts)
      const leftMillis = wonAtMillis + Duration.toMillis(overlap) - (yield* nowMillis)
      if (earlierMillis > 0 && leftMillis > 0) yield* Effect.sleep(leftMillis)
      const taken = { term, lease, earlierMillis, earlierHosts, recordedTerm, vacancyMillis, isLocal: election.isLocal }
      const outranking = yield* keepRecord(record, { ...taken, leaseMillis }).pipe(
        Effect.flatMap((recording) => coordinate({ ...taken, ...recording })),
        Effect.scoped
      )
      highest = Math.max(term, outranking)
      isOutranked = true
      // A host that outranks a leader who has been replaced is no news.
      yield* lease.check
      yield* Effect.logWarning(forgotten, { highest })
      overlap = election.failOver ?? Duration.zero
      vacancyMillis = 0
    }
  })
  return yield* election
    .whileLeader(lead)
    .pipe(onAnyLeader, Effect.retry({ while: isLost }), keepRunning("shards", undefined, "1 second"))
})

interface Circumstances {
  /** False if this node has reason to think that the election has forgotten a coordinator. */
  readonly isRemembered: boolean
  readonly overlap: Duration.Duration
  readonly leaseMillis: number
  readonly failOverMillis: number
}

/** How long earlier leases may last, and who may hold them, as far as the record can be trusted. */
const earlierLeases = (
  earlier: EarlierGrants,
  { failOverMillis, isRemembered, leaseMillis, overlap }: Circumstances
): Pick<Term, "earlierHosts" | "earlierMillis"> => {
  const hosts = isRemembered && Duration.isZero(overlap) ? earlier.holders : undefined
  const unknownMillis = leaseMillis + (earlier.mayBeRestored === true ? failOverMillis : 0)
  const millis = Math.max(Duration.toMillis(earlier.lasting), earlier.isComplete && isRemembered ? 0 : unknownMillis)
  return hosts === "" || millis === 0
    ? { earlierHosts: "", earlierMillis: 0 }
    : { earlierHosts: hosts, earlierMillis: millis }
}

/**
 * Repeats the record once in each lease, until the scope closes or the term's last record is made. That counts down the
 * longer leases of earlier coordinators, whose whole wait each successor would otherwise begin again. It also repairs a
 * record that a restore of the store has set back.
 */
const keepRecord = Effect.fnUntraced(function* (
  record: (millis: number, hosts: string | undefined) => Effect.Effect<void, LeadershipLost>,
  { earlierHosts, earlierMillis, leaseMillis }: Pick<Term, "earlierHosts" | "earlierMillis"> & { leaseMillis: number }
) {
  const nowMillis = yield* leaseClock
  const endMillis = (yield* nowMillis) + earlierMillis
  const inTurn = (yield* Semaphore.make(1)).withPermits(1)
  let current = { hosts: earlierHosts, haveAllEnded: false }
  const save = inTurn(
    Effect.flatMap(nowMillis, (now) =>
      record(current.haveAllEnded ? 0 : Math.max(leaseMillis, endMillis - now), current.hosts)
    )
  )
  let hasEnded = false
  const change = (next: typeof current, isLast: boolean) =>
    Effect.suspend(() => {
      if (hasEnded) return Effect.never
      current = next
      hasEnded = isLast
      return save
    })
  yield* save.pipe(Effect.delay(leaseMillis), Effect.forever, Effect.ignore, Effect.forkScoped)
  return {
    recordHosts: (hosts) => change({ hosts, haveAllEnded: false }, false).pipe(Effect.catch(() => Effect.never)),
    recordEnd: (end) => Effect.asVoid(closingTimeout(releaseTimeout)(Effect.ignore(change(end, true))))
  } satisfies Pick<Term, "recordEnd" | "recordHosts">
})

const unknownGrants: EarlierGrants = { smallTerm: undefined, lasting: Duration.zero, isComplete: false }

/** The record only saves the successor a wait, so it must not hold up a stop. */
const releaseTimeout = Duration.millis(500)

const forgotten =
  "an earlier coordinator of shards was forgotten, as after a restore of the database; this process waits out its leases and continues with higher tokens"

/** Where the election cannot record a higher term, the next coordinator learns it from the hosts. */
const drawTerm = ({ smallTerm, smallTermAbove, term }: LeaderLease["Service"], floor: number) =>
  smallTermAbove?.(floor) ?? Effect.map(smallTerm ?? Effect.succeed(term), (drawn) => Math.max(drawn, floor + 1))

const isLost = Schema.is(LeadershipLost)
