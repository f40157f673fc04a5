/** The counters as the option `state` of `runShards`. */
import type { StateOptions } from "@coterie/rebalancer/runShards"

import type { connectCounters, Counter } from "./counters.ts"

/** A copy answers a read with its counter's value. */
export const counterState = (counters: ReturnType<typeof connectCounters>): StateOptions<Counter, null, number> => ({
  open: (shard, { signal }) => counters.load(shard, signal),
  catchUp: async (counter, shard) => (counter.value = await counters.read(shard)),
  fence: counters.fence,
  read: ({ value }) => value
})
