/** Refuses pins that would mean nothing, so that a wrong name is told at once. */
import { Effect } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import { MutationRefused, NotThere } from "../../api/problems.ts"
import { listed } from "../../core/listed.ts"
import { nameOfPin } from "../drain/core/pins.ts"
import { decisionsOf, unavailable } from "../drain/decide.ts"

type Blocks = Pick<AgentBlocks["Service"], "config" | "decisions" | "shards">

interface Place {
  readonly space: string
  readonly shard: number
}

/** Fails unless there is such a shard, and the node runs shards of this name. */
export const mayPin = Effect.fnUntraced(function* (
  { shards }: Blocks,
  { node, shard, space }: Place & { readonly node: string }
) {
  if (shards === undefined)
    return yield* new NotThere({
      detail: "this agent knows of no shards; they need election.strategy: leased"
    })
  const found = yield* shards.list({ space, order: "number", from: shard, limit: 1 }).pipe(
    Effect.catchTags({
      ShardsUnknown: ({ detail }) => Effect.fail(new NotThere({ detail })),
      DirectoryUnavailable: ({ detail }) => Effect.fail(unavailable({ detail }))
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

/** Fails unless it is pinned. */
export const isPinned = Effect.fnUntraced(function* (blocks: Blocks, place: Place) {
  const decisions = yield* decisionsOf(blocks, (detail) => new MutationRefused({ detail }))
  const { pins } = yield* Effect.mapError(decisions.read, unavailable)
  if (pins.some(({ shard, space }) => space === place.space && shard === place.shard)) return
  const others = pins.length === 0 ? "nothing is" : `pinned are ${listed(pins.map(nameOfPin))}`
  return yield* new NotThere({ detail: `${nameOfPin(place)} is not pinned; ${others}` })
})
