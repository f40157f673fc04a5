/**
 * Records that any process may write. They have the form of leases, because only the leader may write a note. The text
 * is the lease's holder.
 */
import { Effect } from "effect"

import type { LeaseStore } from "./LeaseStore.ts"

/** Makes the record say what `decide` makes of it, and returns that. */
export const agree = Effect.fnUntraced(function* <Text extends string>(
  store: LeaseStore["Service"],
  record: string,
  decide: (stored: string | undefined) => Text
) {
  for (;;) {
    const from = yield* store.read(record)
    const holder = decide(from?.holder)
    if (holder === from?.holder) return holder
    const epochMin = (from?.epoch ?? 0) + 1
    if ((yield* store.takeOver(record, { from, holder, epochMin, ttlMillis: 1 })) !== undefined) return holder
  }
})
