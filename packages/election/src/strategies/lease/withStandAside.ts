import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect } from "effect"

import type { LeaseStore } from "../../stores/LeaseStore.ts"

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
