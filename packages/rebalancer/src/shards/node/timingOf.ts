/** How long leases of shards last with the election of this process. */
import { Election } from "@coterie/election"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Duration, Effect } from "effect"

import { shardTiming } from "../core/timing.ts"
import type { ShardsOptions } from "../model/ShardsOptions.ts"

/** How long an election may take that does not say so. */
const unknownFailOver = Duration.seconds(30)

/**
 * The timing that a coordinator here gives out. An election without fencing tokens, and a `wait` that is too short, are
 * defects: `OptionInvalid`.
 */
export const timingOf = Effect.fnUntraced(function* ({ interval, wait }: Pick<ShardsOptions, "interval" | "wait">) {
  const { failOver = unknownFailOver, termsFence } = yield* Election
  if (!termsFence)
    return yield* Effect.die(
      new OptionInvalid({
        of: "Shards",
        option: "Election",
        detail:
          "needs an election with fencing tokens, LeasedQuorumElection or LeaseElection: without them, a shard could run in two processes"
      })
    )
  const timing = shardTiming({
    intervalMillis: Duration.toMillis(interval),
    failOverMillis: Duration.toMillis(failOver),
    waitMillis: wait && Duration.toMillis(wait)
  })
  if (typeof timing !== "string") return timing
  return yield* Effect.die(new OptionInvalid({ of: "Shards", option: "wait", detail: timing }))
})
