import { Effect } from "effect"

import type { LeaseStore, TakeOver } from "../../stores/LeaseStore.ts"

/** The same store, in which a takeover ends only with an epoch above `floor`. */
export const withEpochsAbove = (store: LeaseStore["Service"], floor: number): LeaseStore["Service"] => {
  if (floor === 0) return store
  const takeOver = Effect.fnUntraced(function* (name: string, first: TakeOver) {
    const { holder } = first
    const epochMin = Math.max(first.epochMin, floor + 1)
    let { from } = first
    for (;;) {
      const epoch = yield* store.takeOver(name, { ...first, from, epochMin })
      if (epoch === undefined || epoch > floor) return epoch
      // The store chooses epochs itself, and each takeover raises them.
      from = yield* store.read(name)
      if (from?.holder !== holder) return undefined
    }
  })
  return { ...store, takeOver }
}
