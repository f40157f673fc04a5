/**
 * Gives the coordinator of shards a term above all that this node or its hosts have seen, also when the election's
 * store was emptied or restored.
 *
 * A leader that the store has forgotten may not know yet, and still give out leases. Its successor starts only when
 * that is over.
 *
 * A coordinator records how long its leases last before it gives one out, and its successor waits for that long. So a
 * deploy may shorten the lease, and nobody waits for a prompt restart after an orderly stop.
 */
import { type EarlierGrants, Election, LeaderLease, LeadershipLost } from "@coterie/election"
import { leaseClock } from "@coterie/election/internal/driveCore"
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Duration, Effect, Schema, type Scope } from "effect"

import type { CoordinatorOptions } from "./core/coordinatorState.ts"

/** A term in which this node coordinates. */
export interface Term extends Pick<CoordinatorOptions, "term" | "earlierMillis" | "recordedTerm" | "vacancyMillis"> {
  readonly lease: LeaderLease["Service"]
  /** Tells the next coordinator that every lease has ended, so that it need not wait. */
  readonly recordRelease: Effect.Effect<void>
}

/** Whether the hosts themselves show that every earlier lease has ended. */
export type HaveAllStopped = (lease: LeaderLease["Service"]) => Effect.Effect<boolean>

/**
 * Runs `coordinate` whenever this node leads, with leases that last `leaseMillis`. When `coordinate` returns the term
 * of a host that obeys a forgotten coordinator, it runs again with a higher term.
 */
export const takeTerms = Effect.fnUntraced(function* (
  leaseMillis: number,
  haveAllStopped: HaveAllStopped,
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
      const isComplete =
        earlier.isComplete && !isOutranked && election.survivesRestarts === true && highest <= (earlier.smallTerm ?? 0)
      const unknownMillis = leaseMillis + (earlier.mayBeRestored === true ? failOverMillis : 0)
      const earlierMillis = (yield* haveAllStopped(lease))
        ? 0
        : Math.max(Duration.toMillis(earlier.lasting), isComplete ? 0 : unknownMillis)
      const recordedTerm = earlier.smallTerm === undefined ? undefined : Math.max(earlier.smallTerm, highest)
      const term = yield* drawTerm(lease, highest)
      highest = term
      const record = (millis: number) => lease.grants?.record(term, Duration.millis(millis)) ?? Effect.void
      yield* record(Math.max(earlierMillis, leaseMillis))
      const leftMillis = wonAtMillis + Duration.toMillis(overlap) - (yield* nowMillis)
      if (earlierMillis > 0 && leftMillis > 0) yield* Effect.sleep(leftMillis)
      const recordRelease = Effect.asVoid(closingTimeout(releaseTimeout)(Effect.ignore(record(0))))
      const outranking = yield* Effect.raceFirst(
        Effect.scoped(coordinate({ term, lease, earlierMillis, recordedTerm, vacancyMillis, recordRelease })),
        Effect.andThen(countDown(record, { earlierMillis, leaseMillis }), Effect.never)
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

/**
 * While longer leases of earlier coordinators may be running, records how long they still last: once in each lease, and
 * when this coordinator stops. Otherwise each successor would begin the whole wait again.
 */
const countDown = Effect.fnUntraced(function* (
  record: (millis: number) => Effect.Effect<void, LeadershipLost>,
  { earlierMillis, leaseMillis }: { readonly earlierMillis: number; readonly leaseMillis: number }
) {
  const nowMillis = yield* leaseClock
  const endMillis = (yield* nowMillis) + earlierMillis
  const recordLeft = Effect.gen(function* () {
    const leftMillis = Math.max(leaseMillis, endMillis - (yield* nowMillis))
    yield* record(leftMillis)
    return leftMillis
  })
  const atStop = () => closingTimeout(releaseTimeout)(Effect.ignore(recordLeft))
  for (let recordedMillis = earlierMillis; recordedMillis > leaseMillis;) {
    const pauseMillis = Math.min(leaseMillis, recordedMillis - leaseMillis + 1)
    recordedMillis = yield* Effect.onInterrupt(Effect.delay(recordLeft, pauseMillis), atStop)
  }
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
