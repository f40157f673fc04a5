/**
 * The lease of a job, for the election of one tick.
 *
 * That election often ends while a takeover is in progress, because another process has recorded the tick. If the
 * takeover then succeeded unnoticed, the next tick would wait for a holder that is gone. So this watches the calls to
 * the store, and releases whatever was taken.
 */
import { Deferred, type Duration, Effect, Schedule, Semaphore } from "effect"

import { retryDelay } from "../leadership/untilKnown.ts"
import type { Holder, Lease, LeaseStore, LeaseStoreError, TakeOver } from "../stores/LeaseStore.ts"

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

  const takeOver = (store: Store, claim: TakeOver) => {
    if (isOver) return Effect.undefined
    const before = claimed
    const current = { store, holder: claim.holder, isAnswered: false }
    claimed = current
    return Effect.map(store.takeOver(name, claim), (epoch) => {
      current.isAnswered = true
      if (epoch === undefined) claimed = before
      else held = { holder: claim.holder, epoch }
      return epoch
    })
  }

  const wrap = (store: Store): Store => ({
    ...store,
    takeOver: (_, claim) => oneAtATime.withPermit(Effect.suspend(() => takeOver(store, claim))),
    release: (_, by) => Effect.suspend(() => (isOver ? Effect.succeed(true) : store.release(name, by)))
  })

  const releaseOnce = Effect.suspend(() => {
    if (claimed === undefined) return Effect.void
    const { holder, isAnswered, store } = claimed
    const found: Effect.Effect<Holder | Lease | undefined, LeaseStoreError> = isAnswered
      ? Effect.succeed(held)
      : store.read(name)
    return Effect.flatMap(found, (lease) =>
      lease?.holder === holder ? Effect.asVoid(store.release(name, { holder, epoch: lease.epoch })) : Effect.void
    )
  })

  const release = Effect.suspend(() => {
    if (isOver) return Effect.void
    isOver = true
    if (claimed === undefined) return Effect.void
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
