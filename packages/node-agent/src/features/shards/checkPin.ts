/** Refuses pins that would have no effect, so that a wrong name is reported at once. */
import { listed } from "@coterie/election/rules"
import type { ShardDirectory } from "@coterie/rebalancer"
import { Effect } from "effect"

import { leaderUnavailable, NotThere } from "../../api/problems.ts"

interface Place {
  readonly space: string
  readonly shard: number
}

/** Fails unless there is such a shard, and the node runs shards of this name. */
export const mayPin = Effect.fnUntraced(function* (
  shards: ShardDirectory["Service"] | undefined,
  { node, shard, space }: Place & { readonly node: string }
) {
  if (shards === undefined)
    return yield* new NotThere({
      detail: "this agent knows of no shards; they need election.strategy: voters or store"
    })
  const found = yield* shards.list({ space, order: "number", from: shard, limit: 1 }).pipe(
    Effect.catchTags({
      ShardsUnknown: ({ detail }) => Effect.fail(new NotThere({ detail })),
      DirectoryUnavailable: ({ detail }) => Effect.fail(leaderUnavailable({ detail }))
    })
  )
  if (found.shards.length === 0)
    return yield* new NotThere({ detail: `${space} has the shards 0 to ${found.space.shards - 1}` })
  const running = found.space.processes.filter(({ capacity }) => capacity > 0).map((process) => process.node)
  if (!running.includes(node))
    return yield* new NotThere({
      detail: `${node} runs no shards of ${space}; choose ${listed(running, "or")}`
    })
})
