/**
 * Valkey Cluster as an engine of the rebalancer: `Placement` reads who owns which slot and what each slot costs, `MigrationDispatcher` moves slots by
 * the server's own atomic migration (Valkey 9, Redis 8.4 and later), and `ElectionGate` holds sweeps back while the cluster is not settled.
 *
 * A node of the plan is a shard: a primary with its replicas. Nothing about moves is kept anywhere but in the servers, so an agent that takes
 * over sees what its predecessor began. Older servers are watched: `ValkeyCluster.commands` says how to move their slots by hand.
 *
 * The user needs `+info +config|get +cluster|shards +cluster|nodes +cluster|info +cluster|slot-stats`, on Valkey
 * `+cluster|getslotmigrations +cluster|migrateslots`, on Redis `+cluster|migration`, `+config|set` for `enableSlotStats`, and
 * `+cluster|failover` for `ValkeyFailover`. With `+function|list` it compares the code of function libraries, and without it their number.
 */
import { checkOptions } from "@coterie/membership/options"
import { Context, Effect, Layer, Semaphore } from "effect"

import { ElectionGate } from "../ElectionGate.ts"
import { MigrationDispatcher } from "../MigrationDispatcher.ts"
import { Placement } from "../Placement.ts"
import { makeCluster } from "./valkey/makeCluster.ts"
import { makeDispatcher } from "./valkey/makeDispatcher.ts"
import { makeFailover } from "./valkey/makeFailover.ts"
import { makePlacement } from "./valkey/makePlacement.ts"
import { makeServers } from "./valkey/makeServers.ts"
import { makeSurvey } from "./valkey/makeSurvey.ts"
import { SlotMover } from "./valkey/SlotMover.ts"
import type { ValkeyClientMissing } from "./valkey/ValkeyClient.ts"
import { ValkeyCluster } from "./valkey/ValkeyCluster.ts"
import { ValkeyFailover } from "./valkey/ValkeyFailover.ts"
import { ValkeyOptions } from "./valkey/ValkeyOptions.ts"
import { ValkeyServers } from "./valkey/ValkeyServers.ts"
import { ValkeySurvey } from "./valkey/ValkeySurvey.ts"

export type { Precheck } from "./valkey/checkRights.ts"
export {
  type ClusterNode,
  type ClusterSurvey,
  Inspection,
  type ServerAnswer,
  type ServerInfo,
  type SurveyedServer
} from "./valkey/ClusterSurvey.ts"
export { clusterReading } from "./valkey/core/clusterReading.ts"
export { howToMakeRoom } from "./valkey/core/drainFit.ts"
export type { ClusterFacts } from "./valkey/core/facts/ClusterFacts.ts"
export { readFacts } from "./valkey/core/facts/readFacts.ts"
export type { Readiness, SlotWait } from "./valkey/core/readiness.ts"
export { clusterRules } from "./valkey/core/rules/allRules.ts"
export { formatSlots } from "./valkey/core/slots.ts"
export { inspectCluster } from "./valkey/inspectCluster.ts"
export { ClusterUnreachable } from "./valkey/readCluster.ts"
export { AllowsNoReplica, type MoveProblem, SlotMover } from "./valkey/SlotMover.ts"
export { ValkeyClientMissing, ValkeyCommandFailed } from "./valkey/ValkeyClient.ts"
export { ValkeyCluster, type ValkeyServer, type ValkeyShard } from "./valkey/ValkeyCluster.ts"
export { ValkeyEvent } from "./valkey/ValkeyEvent.ts"
export { FailoverFailed, ValkeyFailover } from "./valkey/ValkeyFailover.ts"
export { ValkeyOptions } from "./valkey/ValkeyOptions.ts"
export { ValkeyServers } from "./valkey/ValkeyServers.ts"
export { ValkeySurvey } from "./valkey/ValkeySurvey.ts"

/** The ports that a Valkey Cluster serves. */
export type ValkeyPorts = ElectionGate | MigrationDispatcher | Placement | ValkeyCluster

/**
 * The driver for the Cluster that the nodes in `options` belong to. Options that violate `ValkeyOptions` are a defect. The layer starts
 * even if the cluster is down, and fails if the package `ioredis` is not installed.
 */
export const layerValkey = (
  options: (typeof ValkeyOptions)["~type.make.in"]
): Layer.Layer<
  ValkeyPorts | SlotMover | ValkeyFailover | ValkeyServers | ValkeySurvey,
  ValkeyClientMissing
> =>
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
