/** `--skip-if-held`: tells a lease whose holder is alive from one that is running out. */
import type { Election, LeaseStore } from "@coterie/election"
import { Deferred, Duration, Effect } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"

/**
 * Watches the calls to a store. `held` completes when another process has taken, renewed or released the lease. A
 * release counts too: a short job ends before its first renewal, and must not run again here. A store that has lost
 * writes shows no other process, so the job is not skipped.
 */
export const watchForHolder = Effect.map(Deferred.make<void>(), (held) => {
  let known: { readonly epoch: number; readonly seq: number } | undefined
  let own: string | undefined
  let hasClaimFailed = false
  /** Never returns, so the election cannot go on to take a lease that is free again. */
  const skip = Effect.andThen(Deferred.succeed(held, undefined), Effect.never)
  const wrap = (store: LeaseStore["Service"]): LeaseStore["Service"] => ({
    ...store,
    read: (name) =>
      Effect.tap(store.read(name), (lease) => {
        const state = lease ?? { epoch: 0, seq: 0 }
        const before = known ?? state
        known = state
        const hasAdvanced = (state.epoch - before.epoch || state.seq - before.seq) > 0
        const isReleased = lease === undefined && before.epoch > 0 && store.keepsReleased !== true
        const isOwn = own !== undefined && lease?.holder === own
        return (hasAdvanced || isReleased) && !isOwn ? skip : Effect.void
      }),
    takeOver: (name, claim) => {
      own = claim.holder
      return store.takeOver(name, claim).pipe(
        // A claim that failed may still arrive, and then the next one loses against this very process.
        Effect.onError(() => Effect.sync(() => void (hasClaimFailed = true))),
        // Where a release leaves no trace, the winner of the race may be gone before the next read.
        Effect.tap((epoch) =>
          epoch === undefined && store.keepsReleased !== true && !hasClaimFailed ? skip : Effect.void
        )
      )
    }
  })
  return { wrap, held: Deferred.await(held) }
})

/** Fails once calls to the store have failed for this long. Jobs of cron would otherwise pile up during an outage. */
export const failWithoutStore = Effect.fnUntraced(function* (
  { quorum }: Election["Service"],
  timeout: Duration.Duration
) {
  const stepMillis = 100
  for (let unreachableMillis = 0; unreachableMillis < Duration.toMillis(timeout);) {
    yield* Effect.sleep(stepMillis)
    unreachableMillis = (yield* quorum).present ? 0 : unreachableMillis + stepMillis
  }
  const detail = `calls to the store have failed for ${Duration.format(timeout)}, so the command was not run`
  return yield* new CliFailure({ code: exitCode.unreachable, detail })
})
