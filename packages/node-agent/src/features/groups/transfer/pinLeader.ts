/** Has the agents keep a group's leader where an operator put it, or no longer. */
import { Effect, Option, Stream } from "effect"

import type { AgentBlocks } from "../../../AgentBlocks.ts"
import { MutationRefused } from "../../../api/problems.ts"
import { keptNameMax, pinOf } from "../../drain/core/pins.ts"
import { decide, decisionsOf } from "../../drain/decide.ts"

type Blocks = Pick<AgentBlocks["Service"], "config" | "decisions">

/** Fails with `MutationRefused` where a leader cannot be kept. */
export const mayKeepLeader = Effect.fnUntraced(function* (blocks: Blocks, group: string) {
  yield* decisionsOf(
    blocks,
    (detail) => new MutationRefused({ detail: `the leader cannot be kept: ${detail}` })
  )
  if (group.length > keptNameMax)
    return yield* new MutationRefused({
      detail: `only groups with names of up to ${keptNameMax} characters can be kept`
    })
})

/** Keeps the group with this replica; without one, wherever it is best. */
export const keepLeader = Effect.fnUntraced(function* (
  blocks: Blocks,
  group: string,
  replica: string | undefined
) {
  const pin = pinOf(group)
  if (replica !== undefined) return void (yield* decide(blocks, { _tag: "pin", ...pin, node: replica }))
  const heard = yield* Stream.runHead(blocks.decisions?.changes ?? Stream.empty)
  const isKept = Option.exists(heard, ({ pins }) => pins.some(({ space }) => space === pin.space))
  if (isKept) yield* decide(blocks, { _tag: "unpin", ...pin })
})
