/** `coterie pin shard` and `coterie unpin shard`. */
import { Effect } from "effect"

import { nodeId } from "../../../cli/nodeId.ts"
import { printReport } from "../../../cli/print/output.ts"
import { askSteering } from "../../drain/cli/drain.ts"
import { SteeringReport } from "../../drain/responses.ts"
import { ShardPinsApi } from "../api.ts"
import { findShard, type WantedShard } from "./shards.ts"

/** Keeps a shard on a node. */
export const pinShard = Effect.fnUntraced(function* (wanted: WantedShard, name: string) {
  const node = yield* nodeId(name)
  const { owner, shard, space } = yield* findShard(wanted)
  const question = { params: { space, shard }, payload: { node } }
  const report = yield* askSteering(ShardPinsApi, (agent) => agent.steering.pinShard(question))
  yield* printReport(SteeringReport, report, () => [
    `shard ${shard} of ${space} ${owner === node ? "stays on" : "goes to"} ${node}${owner === node ? "" : " and stays there"}, until coterie unpin shard ${wanted.key}${wanted.isNumber ? " --number" : ""}`
  ])
})

/** Keeps a shard nowhere. */
export const unpinShard = Effect.fnUntraced(function* (wanted: WantedShard) {
  const { shard, space } = yield* findShard(wanted)
  const report = yield* askSteering(ShardPinsApi, (agent) =>
    agent.steering.unpinShard({ params: { space, shard } })
  )
  yield* printReport(SteeringReport, report, () => [`unpinned shard ${shard} of ${space}; it may move again`])
})
