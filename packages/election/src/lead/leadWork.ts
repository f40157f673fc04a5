/** The `work` of `lead`: one run for each leadership, and never two at a time. */
import { Data, type Duration, Effect, Fiber, Schema, Stream } from "effect"

import { Election } from "../Election.ts"
import { LeaderLease, LeadershipLost } from "../leadership/LeaderLease.ts"
import type { LeaseStore } from "../stores/LeaseStore.ts"
import { type Leading, promiseWork } from "./promiseWork.ts"

/** What the work threw. */
export class WorkFailed extends Data.TaggedError("WorkFailed")<{ readonly cause: unknown }> {}

/** How long to wait for the work to stop. */
export interface StopTimeouts {
  readonly handOver: Duration.Duration
  /** Ends `handOver` after the process was told to stop. */
  readonly giveUp: Effect.Effect<void>
}

const isLost = Schema.is(LeadershipLost)

/**
 * `run` runs the work in each leadership until it returns or throws. While the work of a lost leadership outlasts
 * `handOver`, this process cannot start it again, so it leaves the lease to the others. For that, the election's store
 * must pass through `guardStore`.
 */
export const makeLeadWork = <A>(work: (leading: Leading) => Promise<A> | A) => {
  let isAside = false

  const guardStore = (store: LeaseStore["Service"]): LeaseStore["Service"] => ({
    ...store,
    takeOver: (name, claim) =>
      Effect.suspend(() => {
        if (!isAside) return store.takeOver(name, claim)
        // The lease is still in this process's name, as after a takeover whose response was lost.
        const { from, holder } = claim
        return from?.holder === holder
          ? Effect.as(store.release(name, { holder, epoch: from.epoch }), undefined)
          : Effect.undefined
      })
  })

  const standAsideUntil = Effect.fnUntraced(function* (ended: Effect.Effect<unknown>, pause: Duration.Duration) {
    const election = yield* Election
    const setAside = (aside: boolean) =>
      Effect.suspend(() => {
        isAside = aside
        return election.standAside?.(aside) ?? Effect.void
      })
    // `standAside` alone waits for the election's cooldown. If no other peer can lead, this one is elected again, hence the pause.
    const resignEach = Stream.runForEach(election.changes, ({ leader }) =>
      leader === election.self ? Effect.andThen(Effect.ignore(election.resign), Effect.sleep(pause)) : Effect.void
    )
    yield* Effect.logWarning(
      "work has not ended within handOver; this process leaves the lease to the others until it does"
    )
    yield* setAside(true)
    yield* Effect.raceFirst(ended, Effect.andThen(resignEach, Effect.never))
    yield* setAside(false)
  })

  const leadOnce = Effect.fnUntraced(function* ({ giveUp, handOver }: StopTimeouts) {
    const election = yield* Election
    const scope = yield* Effect.scope
    let running: Fiber.Fiber<A, LeadershipLost | WorkFailed> | undefined
    const leading = Effect.gen(function* () {
      // In the outer scope: the election must be able to resign while the work goes on.
      const fiber = (running = yield* Effect.forkIn(start(work, giveUp), scope, { startImmediately: true }))
      return yield* Effect.onInterrupt(Fiber.join(fiber), () => Effect.timeoutOption(Fiber.interrupt(fiber), handOver))
    })
    return yield* Effect.tapError(election.whileLeader(leading), () =>
      running === undefined || running.pollUnsafe() !== undefined
        ? Effect.void
        : standAsideUntil(Fiber.interrupt(running), handOver)
    )
  }, Effect.scoped)

  return { guardStore, run: (timeouts: StopTimeouts) => Effect.retry(leadOnce(timeouts), { while: isLost }) }
}

const start = Effect.fnUntraced(function* <A>(work: (leading: Leading) => Promise<A> | A, giveUp: Effect.Effect<void>) {
  const { check, term, token = term } = yield* LeaderLease
  const runSync = Effect.runSyncWith(yield* Effect.context())
  const controller = new AbortController()
  const abort = () => controller.abort()
  return yield* promiseWork(
    (interrupted) => {
      interrupted.addEventListener("abort", abort)
      return work({ signal: controller.signal, token, check: () => runSync(check) })
    },
    // From `check`: the work noticed first.
    (cause) => (isLost(cause) ? cause : new WorkFailed({ cause })),
    giveUp
  ).pipe(
    // After a pause, the work can fail before the election notices the loss, as when a successor has ended its transaction.
    Effect.tapErrorTag("WorkFailed", ({ cause }) =>
      Effect.tapError(check, () => Effect.logWarning("work failed after leadership was lost", cause))
    ),
    Effect.tapErrorTag("LeadershipLost", () => Effect.sync(abort))
  )
})
