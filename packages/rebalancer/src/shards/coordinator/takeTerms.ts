/**
 * Gives the coordinator of shards a term above all that this node or its hosts have seen, also when the election's
 * store was emptied or restored.
 *
 * A leader that the store has forgotten may not know yet, and still give out leases. Its successor starts only when
 * that is over.
 */
import { Election, LeaderLease, LeadershipLost } from "@coterie/election"
import { leaseClock } from "@coterie/election/internal/driveCore"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Duration, Effect, Schema, type Scope } from "effect"

/** A term in which this node coordinates. */
export interface Term {
  readonly term: number
  readonly lease: LeaderLease["Service"]
  /** False only for the first term of an election whose state survives restarts. */
  readonly hasPredecessor: boolean
  /** How long no node has coordinated. */
  readonly vacancyMillis: number
}

/**
 * Runs `coordinate` whenever this node leads. When `coordinate` returns the term of a host that outranks it, it runs
 * again with a higher term.
 */
export const takeTerms = Effect.fnUntraced(function* (
  coordinate: (term: Term) => Effect.Effect<number, never, Scope.Scope>
) {
  const election = yield* Election
  const nowMillis = yield* leaseClock
  const termAtStart = (yield* election.leadership).term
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
    for (;;) {
      const term = yield* drawTerm(lease, highest)
      highest = term
      const hasPredecessor = !(term === 1 && election.survivesRestarts === true)
      const leftMillis = wonAtMillis + Duration.toMillis(overlap) - (yield* nowMillis)
      if (hasPredecessor && leftMillis > 0) yield* Effect.sleep(leftMillis)
      highest = yield* Effect.scoped(coordinate({ term, lease, hasPredecessor, vacancyMillis }))
      // A host that outranks a leader who has been replaced is no news.
      yield* lease.check
      yield* Effect.logWarning(forgotten, { highest })
      overlap = election.failOver ?? Duration.zero
      vacancyMillis = 0
    }
  })
  return yield* election
    .whileLeader(lead)
    .pipe(Effect.retry({ while: isLost }), keepRunning("shards", undefined, "1 second"))
})

const forgotten =
  "an earlier coordinator of shards was forgotten, as after a restore of the database; this process waits out its leases and continues with higher tokens"

/** Where the election cannot record a higher term, the next coordinator learns it from the hosts. */
const drawTerm = ({ smallTerm, smallTermAbove, term }: LeaderLease["Service"], floor: number) =>
  smallTermAbove?.(floor) ?? Effect.map(smallTerm ?? Effect.succeed(term), (drawn) => Math.max(drawn, floor + 1))

const isLost = Schema.is(LeadershipLost)
