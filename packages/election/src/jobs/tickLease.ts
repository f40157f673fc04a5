/**
 * The lease of a job, for the election of one tick.
 *
 * That election often ends while a takeover is in progress, because another process has recorded the tick. If the
 * takeover then succeeded unnoticed, the next tick would wait for a holder that is gone. So this watches the calls to
 * the store, and releases whatever was taken.
 */
import { Deferred, type Duration, Effect, Schedule, Semaphore } from "effect"

import { retryDelay } from "../leadership/untilKnown.ts"
import type { Holder, LeaseStore } from "../stores/LeaseStore.ts"

type Store = LeaseStore["Service"]

/** What one tick knows of its job's lease. */
export interface TickLease {
  /** The lease's time to live. */
  readonly length: Duration.Duration
  /** Makes the store that the election must use. */
  readonly wrap: (store: Store) => Store
  /** The holder and the epoch of the last takeover that the store confirmed. */
  readonly holder: () => Holder | undefined
  /** Stops contending and releases the lease. Run it before the election closes. */
  readonly release: Effect.Effect<void>
  /** Stops contending, and leaves the lease to expire. Also ends a release that is in progress. */
  readonly abandon: Effect.Effect<void>
}

/** Watches the lease of this name. */
export const makeTickLease = (name: string, length: Duration.Duration): TickLease => {
  const oneAtATime = Semaphore.makeUnsafe(1)
  const abandoned = Deferred.makeUnsafe<void>()
  let isOver = false
  let held: Holder | undefined
  /** The last takeover that was not refused. If it has had no answer, it may have succeeded. */
  let claimed: { readonly store: Store; readonly holder: string; isAnswered: boolean } | undefined

  const wrap = (store: Store): Store => ({
    ...store,
    takeOver: Effect.fnUntraced(
      function* (_, claim) {
        if (isOver) return undefined
        const before = claimed
        const current = { store, holder: claim.holder, isAnswered: false }
        claimed = current
        const epoch = yield* store.takeOver(name, claim)
        current.isAnswered = true
        if (epoch === undefined) claimed = before
        else held = { holder: claim.holder, epoch }
        return epoch
      },
      (call) => oneAtATime.withPermit(call)
    ),
    release: (_, by) => Effect.suspend(() => (isOver ? Effect.succeed(true) : store.release(name, by)))
  })

  const releaseOnce = Effect.gen(function* () {
    if (claimed === undefined) return
    const { holder, isAnswered, store } = claimed
    const lease = isAnswered ? held : yield* store.read(name)
    if (lease?.holder === holder) yield* store.release(name, { holder, epoch: lease.epoch })
  })

  const release = Effect.suspend(() => {
    if (isOver) return Effect.void
    isOver = true
    return oneAtATime.withPermit(releaseOnce).pipe(
      Effect.retry({ times: 2, schedule: Schedule.spaced(retryDelay) }),
      Effect.timeout(length),
      Effect.raceFirst(Deferred.await(abandoned)),
      Effect.catch(({ message }) =>
        Effect.logWarning("the job's lease could not be released, so its next run may start one lease late", {
          job: name,
          reason: message
        })
      )
    )
  })

  const abandon = Effect.sync(() => {
    isOver = true
    Deferred.doneUnsafe(abandoned, Effect.void)
  })

  return { length, wrap, holder: () => held, release, abandon }
}
