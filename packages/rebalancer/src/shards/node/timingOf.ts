/** How long leases of shards last with the election of this process. */
import { Election } from "@coterie/election"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Duration, Effect } from "effect"

import { shardTiming } from "../core/timing.ts"
import type { ShardsOptions } from "../model/ShardsOptions.ts"

/** How long an election may take that does not say so. */
const unknownFailOver = Duration.seconds(30)

/** The timing that a coordinator here gives out. An election without fencing tokens is a defect: `OptionInvalid`. */
export const timingOf = Effect.fnUntraced(function* ({ interval }: Pick<ShardsOptions, "interval">) {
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
  return shardTiming({ intervalMillis: Duration.toMillis(interval), failOverMillis: Duration.toMillis(failOver) })
})
