/** `coterie pin shard` and `coterie unpin shard`. */
import { Effect } from "effect"

import { nodeId } from "../../../cli/nodeId.ts"
import { printReport } from "../../../cli/print/output.ts"
import { askOverrides } from "../../drain/cli/drain.ts"
import { OverridesReport } from "../../drain/responses.ts"
import { ShardPinsApi } from "../api.ts"
import { findShard, type WantedShard } from "./shards.ts"

export const pinShard = Effect.fnUntraced(function* (wanted: WantedShard, name: string) {
  const node = yield* nodeId(name)
  const { owner, shard, space } = yield* findShard(wanted)
  const question = { params: { space, shard }, payload: { node } }
  const report = yield* askOverrides(ShardPinsApi, (agent) => agent.steering.pinShard(question))
  yield* printReport(OverridesReport, report, () => [
    `shard ${shard} of ${space} ${owner === node ? "stays on" : "goes to"} ${node}${owner === node ? "" : " and stays there"}, until coterie unpin shard ${wanted.key}${wanted.isNumber ? " --number" : ""}`
  ])
})

export const unpinShard = Effect.fnUntraced(function* (wanted: WantedShard) {
  const { shard, space } = yield* findShard(wanted)
  const report = yield* askOverrides(ShardPinsApi, (agent) => agent.steering.unpinShard({ params: { space, shard } }))
  yield* printReport(OverridesReport, report, () => [`unpinned shard ${shard} of ${space}; it may move again`])
})
