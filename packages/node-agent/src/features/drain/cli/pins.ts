/** `coterie pin` and `coterie unpin`: what operators keep where it is. */
import { Effect } from "effect"

import { nodeId } from "../../../cli/nodeId.ts"
import { printReport } from "../../../cli/output.ts"
import { findShard, type WantedShard } from "../../shards/cli/shards.ts"
import { SteeringReport } from "../responses.ts"
import { askSteering, describePin } from "./drain.ts"

/** Shows every pin. */
export const showPins = Effect.gen(function* () {
  const report = yield* askSteering((agent) => agent.steering.steering())
  yield* printReport(SteeringReport, report, () =>
    report.pins.length === 0 ? ["nothing is pinned"] : report.pins.map(describePin)
  )
})

/** Keeps a shard on a node. */
export const pinShard = Effect.fnUntraced(function* (wanted: WantedShard, name: string) {
  const node = yield* nodeId(name)
  const { owner, shard, space } = yield* findShard(wanted)
  const question = { params: { space, shard }, payload: { node } }
  const report = yield* askSteering((agent) => agent.steering.pinShard(question))
  yield* printReport(SteeringReport, report, () => [
    `shard ${shard} of ${space} ${owner === node ? "stays on" : "goes to"} ${node}${owner === node ? "" : " and stays there"}, until coterie unpin shard ${wanted.key}${wanted.isNumber ? " --number" : ""}`
  ])
})

/** Keeps a shard nowhere. */
export const unpinShard = Effect.fnUntraced(function* (wanted: WantedShard) {
  const { shard, space } = yield* findShard(wanted)
  const report = yield* askSteering((agent) => agent.steering.unpinShard({ params: { space, shard } }))
  yield* printReport(SteeringReport, report, () => [
    `shard ${shard} of ${space} is pinned no more; the agents may move it again`
  ])
})

/** Keeps the leader of a group nowhere. */
export const unpinGroup = Effect.fnUntraced(function* (group: string) {
  const report = yield* askSteering((agent) => agent.steering.unpinGroup({ params: { group } }))
  yield* printReport(SteeringReport, report, () => [
    `group ${group} is pinned no more; the agents may move its leader again`
  ])
})
