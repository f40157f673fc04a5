/**
 * Valkey Cluster as an engine of the rebalancer: `Placement` reads who owns which slot and what each slot costs,
 * `MigrationDispatcher` moves slots by the server's own atomic migration (Valkey 9, Redis 8.4 and later), and
 * `ElectionGate` holds sweeps back while the cluster is not settled.
 *
 * A node of the plan is a shard: a primary with its replicas. Nothing about moves is kept anywhere but in the servers,
 * so an agent that takes over sees what its predecessor began. Older servers are watched: `ValkeyCluster.commands` says
 * how to move their slots by hand.
 *
 * The user needs `+info +config|get +cluster|shards +cluster|nodes +cluster|info +cluster|slot-stats`, on Valkey
 * `+cluster|getslotmigrations +cluster|migrateslots`, on Redis `+cluster|migration`, `+config|set` for
 * `enableSlotStats`, and `+cluster|failover` for `ValkeyFailover`. With `+function|list` it compares the code of
 * function libraries, and without it their number.
 */
import { checkOptions } from "@coterie/membership/internal/options"
import { ElectionGate } from "@coterie/rebalancer/internal/ElectionGate"
import { MigrationDispatcher } from "@coterie/rebalancer/internal/MigrationDispatcher"
import { Placement } from "@coterie/rebalancer/internal/Placement"
import { Context, Effect, Layer, Semaphore } from "effect"

import { ownNode } from "./core/clusterNodes.ts"
import { listOf, readInfo, textOf } from "./core/replies.ts"
import { readServerInfo } from "./core/serverInfo.ts"
import { type Cluster, makeCluster } from "./makeCluster.ts"
import { makeDispatcher } from "./makeDispatcher.ts"
import { makeFailover } from "./makeFailover.ts"
import { makePlacement } from "./makePlacement.ts"
import { makeSurvey } from "./makeSurvey.ts"
import { askNodeList } from "./readCluster.ts"
import { SlotMover } from "./SlotMover.ts"
import type { ValkeyClientMissing } from "./ValkeyClient.ts"
import { ValkeyCluster } from "./ValkeyCluster.ts"
import { ValkeyFailover } from "./ValkeyFailover.ts"
import { ValkeyOptions } from "./ValkeyOptions.ts"
import { ValkeyServers } from "./ValkeyServers.ts"
import { ValkeySurvey } from "./ValkeySurvey.ts"

export type { Precheck } from "./checkRights.ts"
export {
  type ClusterNode,
  type ClusterSurvey,
  Inspection,
  type ServerAnswer,
  type ServerInfo,
  type SurveyedServer
} from "./ClusterSurvey.ts"
export { clusterReading } from "./core/clusterReading.ts"
export { howToMakeRoom } from "./core/drainFit.ts"
export type { ClusterFacts } from "./core/facts/ClusterFacts.ts"
export { readFacts } from "./core/facts/readFacts.ts"
export type { Readiness, SlotWait } from "./core/readiness.ts"
export { clusterRules } from "./core/rules/allRules.ts"
export { formatSlots } from "./core/slots.ts"
export { inspectCluster } from "./inspectCluster.ts"
export { ClusterUnreachable } from "./readCluster.ts"
export { AllowsNoReplica, type MoveProblem, SlotMover } from "./SlotMover.ts"
export { ValkeyClientMissing, ValkeyCommandFailed } from "./ValkeyClient.ts"
export { ValkeyCluster, type ValkeyServer, type ValkeyShard } from "./ValkeyCluster.ts"
export { ValkeyEvent } from "./ValkeyEvent.ts"
export { FailoverFailed, ValkeyFailover } from "./ValkeyFailover.ts"
export { ValkeyOptions } from "./ValkeyOptions.ts"
export { ValkeyServers } from "./ValkeyServers.ts"
export { ValkeySurvey } from "./ValkeySurvey.ts"

/** The ports that a Valkey Cluster serves. */
export type ValkeyPorts = ElectionGate | MigrationDispatcher | Placement | ValkeyCluster

/**
 * Provides the rebalancer's ports for the Cluster that the nodes in `options` belong to. Options that violate
 * `ValkeyOptions` are a defect. The layer starts even if the cluster is down, and fails if the package `ioredis` is not
 * installed.
 */
export const layerValkey = (
  options: (typeof ValkeyOptions)["~type.make.in"]
): Layer.Layer<ValkeyPorts | SlotMover | ValkeyFailover | ValkeyServers | ValkeySurvey, ValkeyClientMissing> =>
  Layer.effectContext(
    Effect.gen(function* () {
      const cluster = yield* makeCluster(yield* checkOptions("engine/valkey", ValkeyOptions, options))
      const placement = makePlacement(cluster)
      const turn = yield* Semaphore.make(1)
      const dispatcher = makeDispatcher(cluster, placement.restart, turn)
      return Context.make(ValkeyCluster, cluster.service).pipe(
        Context.add(ValkeyServers, makeServers(cluster)),
        Context.add(ValkeyFailover, makeFailover(cluster, turn)),
        Context.add(ValkeySurvey, makeSurvey(cluster)),
        Context.add(SlotMover, {
          ...dispatcher.mover,
          hurry: placement.hurry,
          readPromptly: placement.readPromptly
        }),
        Context.add(Placement, placement.service),
        Context.add(MigrationDispatcher, dispatcher.service),
        Context.add(ElectionGate, dispatcher.gate)
      )
    })
  )

/** A longer list would hold the server up. */
const channelsMax = 10_000

/** Uses the cluster's connections. */
const makeServers = ({ options, send }: Cluster): ValkeyServers["Service"] => ({
  // CLUSTER MYID would need one more right.
  firstId: Effect.map(
    Effect.suspend(() => askNodeList(send, options().nodes[0] ?? "")),
    (nodes) => ownNode(nodes)?.id ?? ""
  ),
  knownIds: (address) => Effect.map(askNodeList(send, address), (nodes) => nodes.map(({ id }) => id)),
  shardChannels: Effect.fnUntraced(function* (address) {
    const count = Number(readInfo(textOf(yield* send(address, "INFO", "stats")), "pubsubshard_channels") ?? 0)
    if (count === 0 || count > channelsMax) return { count }
    return yield* Effect.match(send(address, "PUBSUB SHARDCHANNELS"), {
      onSuccess: (reply) => ({ count, names: listOf(reply).map(textOf) }),
      onFailure: () => ({ count })
    })
  }),
  info: (address) => Effect.map(send(address, "INFO"), (reply) => readServerInfo(textOf(reply)))
})
