/**
 * A process that stops lets the others lead. If it took the lead, it would soon resign, and shards without an owner
 * would wait another lease.
 */
import { Election, type LeaseStore } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Stream } from "effect"

/**
 * From now on this process leads only if no other can. A coordinator must hand its shards over first, so it stands
 * aside only if it loses the lead meanwhile.
 */
export const standAside: Effect.Effect<void, never, Election> = Election.use((election) =>
  election.changes.pipe(
    Stream.filter(({ leader }) => leader !== election.self),
    Stream.runHead,
    Effect.andThen(election.standAside?.(true) ?? Effect.void),
    Effect.forkChild({ startImmediately: true }),
    Effect.asVoid
  )
)

/**
 * The store for a contender that can stand aside. It then leaves a free lease to the others for a quarter of `lease`,
 * in which each reads it several times.
 */
export const withStandAside = (
  store: LeaseStore["Service"],
  lease: Duration.Duration
): {
  readonly store: LeaseStore["Service"]
  readonly standAside: (aside: boolean) => Effect.Effect<void>
} => {
  let isAside = false
  let free: { readonly epoch: number; readonly sinceMillis: number } | undefined
  const takeOver: LeaseStore["Service"]["takeOver"] = Effect.fnUntraced(function* (name, claim) {
    if (isAside) {
      const nowMillis = yield* monotonicMillis
      if (free?.epoch !== (claim.from?.epoch ?? 0)) free = { epoch: claim.from?.epoch ?? 0, sinceMillis: nowMillis }
      if (nowMillis - free.sinceMillis < Duration.toMillis(lease) / 4) return undefined
    }
    return yield* store.takeOver(name, claim)
  })
  return { store: { ...store, takeOver }, standAside: (aside) => Effect.sync(() => void (isAside = aside)) }
}
