/**
 * Work that runs only while its node leads, for any election strategy that can tell who leads now and whenever that
 * changes.
 *
 * An effect starts under one term and is interrupted when that term ends on this node, at its deadline at the latest. A
 * resignation first stops all running effects, waits for their finalizers, and only then releases leadership, so that
 * the next leader does not start beside this one's clean-up.
 */
import type { NodeId } from "@coterie/membership"
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Duration, Effect, Latch, Option, type Scope, Stream } from "effect"

import type { Leadership } from "../Election.ts"
import type { ListedVoters } from "./ChangingVoters.ts"
import { type EarlierGrants, LeaderLease, LeadershipLost, type RunningGrants } from "./LeaderLease.ts"
import { retryDelay, untilKnown } from "./untilKnown.ts"

/** Runs the leader's work of one node. */
export interface LeaderWork {
  /** `Election.whileLeader`. */
  whileLeader<A, E, R>(
    effect: Effect.Effect<A, E, R>
  ): Effect.Effect<A, E | LeadershipLost, Exclude<Exclude<R, LeaderLease>, Scope.Scope>>
  /** Runs `release` after all work was interrupted and has ended; none starts before `release` ended. */
  afterWork<A, E, R>(release: Effect.Effect<A, E, R>): Effect.Effect<A, E, R>
}

/** What a strategy knows of its leaderships besides who leads. */
export interface LeaderWorkOptions {
  /** Time that this node's leadership of `term` has left: zero once it ended, infinite (the default) without a deadline. */
  readonly remaining?: (term: number) => Effect.Effect<Duration.Duration>
  /** Whether a term belongs to one leader only and rises, in all of the cluster. Default false. */
  readonly termIsFencingToken?: boolean
  /** `LeaderLease.continues` of this node's leadership of `term`. Default undefined. */
  readonly continues?: (term: number) => Effect.Effect<number | undefined>
  /**
   * One try at `LeaderLease.smallTerm` of this node's leadership of `term`; undefined to be asked again. Default: there
   * is none.
   */
  readonly smallTerm?: (term: number) => Effect.Effect<number | undefined>
  /** One try at `LeaderLease.smallTermAbove`, likewise. */
  readonly smallTermAbove?: (term: number, floor: number) => Effect.Effect<number | undefined>
  /** One try at each operation of `LeaderLease.grants`, likewise. Default: there is no such record. */
  readonly grants?: {
    earlier(term: number): Effect.Effect<EarlierGrants | undefined>
    record(term: number, running: RunningGrants): Effect.Effect<true | undefined>
  }
  /** `LeaderLease.overlap` as of now. Default undefined. */
  readonly overlap?: Effect.Effect<Duration.Duration>
  /** `LeaderLease.voters` of this node's leadership of `term`. Default undefined. */
  readonly voters?: (term: number) => ListedVoters | undefined
  /** `LeaderLease.vacancy` of the present leadership. Default undefined. */
  readonly vacancy?: Effect.Effect<Duration.Duration>
}

const optionNames = [
  "remaining",
  "termIsFencingToken",
  "continues",
  "smallTerm",
  "smallTermAbove",
  "grants",
  "overlap",
  "voters",
  "vacancy"
]

const unlimited = () => Effect.succeed(Duration.infinity)

/** Makes the work runner of `self`; `changes` must begin with the current leadership and may skip all but the latest. */
export const makeLeaderWork = Effect.fnUntraced(function* (
  self: NodeId,
  changes: Stream.Stream<Leadership>,
  options: LeaderWorkOptions = {}
) {
  yield* refuseUnknown("makeLeaderWork", optionNames, options)
  yield* refuseUnknown("makeLeaderWork", ["earlier", "record"], options.grants, "grants.")
  return leaderWorkOn(self, (matches) => firstOf(changes, matches), options)
})

/** `makeLeaderWork` for a strategy that can wait for a leadership by itself. */
export const leaderWorkOn = (
  self: NodeId,
  first: (matches: (leadership: Leadership) => boolean) => Effect.Effect<Leadership>,
  options: LeaderWorkOptions
) => {
  const { remaining = unlimited } = options
  const leaseOf = makeLeaseOf(self, options)
  let running = 0
  const idle = Latch.makeUnsafe(true)
  const count = (change: number) =>
    Effect.sync(() => ((running += change) === 0 ? idle.openUnsafe() : idle.closeUnsafe()))
  // Exactly one of the two is open. Work may rely on no leadership that is being released.
  const releasing = Latch.makeUnsafe(false)
  const settled = Latch.makeUnsafe(true)
  // Releases can overlap, and the last one would give away the lease of work that started after the first.
  let releases = 0
  const countRelease = (change: number) =>
    Effect.sync(() => {
      const [closing, opening] = (releases += change) === 0 ? [releasing, settled] : [settled, releasing]
      closing.closeUnsafe()
      opening.openUnsafe()
    })

  /**
   * Waits for leadership. If a leadership has expired without an announcement, it pauses and checks again, so that work
   * does not restart in a loop.
   */
  const won: Effect.Effect<number> = Effect.gen(function* () {
    const { term } = yield* first(({ leader }) => leader === self)
    if (releasing.isOpen()) return yield* Effect.andThen(settled.await, won)
    return Duration.isPositive(yield* remaining(term)) ? term : yield* Effect.delay(won, retryDelay)
  })

  const whileLeader = Effect.fn("Election.whileLeader")(function* <A, E, R>(effect: Effect.Effect<A, E, R>) {
    const term = yield* won
    const lease = yield* leaseOf(term)
    const lostTo = (leader?: NodeId) => Effect.fail(new LeadershipLost({ node: self, term, leader }))
    const replaced = Effect.flatMap(
      // A later term of our own also ends this one: another node may have led in between.
      first((now) => now.leader !== self || now.term !== term),
      ({ leader }) => lostTo(leader)
    )
    const released = Effect.flatMap(releasing.await, () => lostTo(undefined))
    const work = Effect.acquireUseRelease(
      count(1),
      // A release that began after leadership was won would not wait for this work, so the work must not start.
      (): Effect.Effect<A, E | LeadershipLost, Exclude<Exclude<R, LeaderLease>, Scope.Scope>> =>
        releasing.isOpen() ? lostTo(undefined) : Effect.scoped(Effect.provideService(effect, LeaderLease, lease)),
      () => count(-1)
    )
    return yield* Effect.raceAllFirst([released, replaced, untilDeadline(lease), work])
  })

  const afterWork = <A, E, R>(release: Effect.Effect<A, E, R>) =>
    Effect.acquireUseRelease(
      countRelease(1),
      () => Effect.andThen(idle.await, release),
      () => countRelease(-1)
    )

  return { whileLeader, afterWork } satisfies LeaderWork
}

/** Builds the `LeaderLease` of a term. */
const makeLeaseOf = (
  self: NodeId,
  {
    continues,
    grants,
    overlap,
    remaining = unlimited,
    smallTerm,
    smallTermAbove,
    termIsFencingToken = false,
    voters,
    vacancy
  }: LeaderWorkOptions
) =>
  Effect.fnUntraced(function* (term: number) {
    const check = Effect.flatMap(remaining(term), (left) =>
      Duration.isPositive(left) ? Effect.void : Effect.fail(new LeadershipLost({ node: self, term, leader: undefined }))
    )
    return LeaderLease.of({
      term,
      token: termIsFencingToken ? term : undefined,
      continues: yield* continues?.(term) ?? Effect.undefined,
      smallTerm: smallTerm && untilKnown(Effect.andThen(check, smallTerm(term))),
      smallTermAbove: smallTermAbove && ((floor) => untilKnown(Effect.andThen(check, smallTermAbove(term, floor)))),
      grants: grants && {
        earlier: untilKnown(Effect.andThen(check, grants.earlier(term))),
        record: (running) => Effect.asVoid(untilKnown(Effect.andThen(check, grants.record(term, running))))
      },
      overlap: yield* overlap ?? Effect.undefined,
      voters: voters?.(term),
      vacancy: yield* vacancy ?? Effect.undefined,
      remaining: remaining(term),
      check
    })
  })

/** Fails when the lease expires, even if the strategy itself is stuck, for example on a stalled disk. */
const untilDeadline = (lease: LeaderLease["Service"]): Effect.Effect<never, LeadershipLost> =>
  lease.check.pipe(
    Effect.andThen(lease.remaining),
    Effect.flatMap((left) => (Duration.isFinite(left) ? Effect.sleep(left) : Effect.never)),
    Effect.forever
  )

/**
 * Waits for the first matching element. If the source ends without one, its owner is shutting down, so this waits for
 * ever.
 */
const firstOf = <A>(source: Stream.Stream<A>, matches: (value: A) => boolean): Effect.Effect<A> =>
  source.pipe(
    Stream.filter(matches),
    Stream.runHead,
    Effect.flatMap(Option.match({ onNone: () => Effect.never, onSome: Effect.succeed }))
  )
