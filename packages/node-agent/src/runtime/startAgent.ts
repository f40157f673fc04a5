/** Starts the runtime, then each feature in its order, then the API. The agent stops in the reverse order. */
import { Heartbeats, Membership } from "@coterie/membership"
import { Context, DateTime, Effect, Layer, Metric } from "effect"
import type { HttpServer } from "effect/http"

import type { AgentFailed } from "../AgentFailed.ts"
import type { ApiServer } from "../api/ApiServer.ts"
import { makeRoutes, Routes } from "../api/Routes.ts"
import { listen } from "../api/server/listen.ts"
import { CurrentConfig } from "../config/CurrentConfig.ts"
import { FilesInUse } from "../config/files/FilesInUse.ts"
import { checkingOwner } from "../config/files/stateFolder.ts"
import type { RuntimeConfig } from "../config/runtimeConfig.ts"
import { tableOf } from "../core/featureTable.ts"
import { EngineHealth } from "../engines/EngineHealth.ts"
import { engineKindsOf, Engines } from "../engines/Engines.ts"
import type { Feature, Runtime } from "../Feature.ts"
import { Health } from "../Health.ts"
import { PeerNetwork } from "../peers/PeerNetwork.ts"
import { ProgramName, version } from "../version.ts"
import { clusterLayer } from "./cluster/clusterLayer.ts"
import { completeJoin } from "./cluster/completeJoin.ts"
import type { Transports } from "./cluster/startCluster.ts"
import { reportCredentials } from "./credentials/reportCredentials.ts"
import { electedServices, electionLayer } from "./election/electionLayer.ts"
import { serveElection } from "./election/handlers.ts"
import { makeEngineHealth } from "./engines/makeEngineHealth.ts"
import { OpenEngines, openEngines } from "./engines/OpenEngines.ts"
import { eventKindsOf } from "./events/AgentEvent.ts"
import { EventLog, makeEventLog } from "./events/EventLog.ts"
import { serveEvents } from "./events/handlers.ts"
import { explainDefect } from "./explainDefect.ts"
import { serveHealth } from "./health/handlers.ts"
import { listenForProbes } from "./health/listenForProbes.ts"
import { serveReload } from "./reload/handlers.ts"
import { followMuted } from "./status/followMuted.ts"
import { serveStatus } from "./status/handlers.ts"
import { noteMissingCommands } from "./status/noteMissingCommands.ts"
import { makeStatus, Status } from "./status/Status.ts"
import { statusFieldsOf } from "./status/StatusField.ts"
import { watchProblems } from "./status/watchProblems.ts"
import { watchLoops } from "./watchLoops.ts"

/** An agent with these features. Closing its scope leaves the cluster, without a drain before. */
export const agentLayer = (
  features: ReadonlyArray<Feature>,
  config: RuntimeConfig,
  parts: Transports,
  apiServer?: Layer.Layer<HttpServer.HttpServer>
): Layer.Layer<ApiServer | Runtime, AgentFailed> => {
  return Layer.mergeAll(listen(config, apiServer), listenForProbes(config), processMetrics(config)).pipe(
    Layer.provideMerge(Layer.effectContext(startFeatures(features, config, parts))),
    Layer.provideMerge(Layer.effect(EngineHealth, makeEngineHealth)),
    Layer.provideMerge(
      Layer.effect(
        OpenEngines,
        Engines.use((kinds) => openEngines(config, kinds))
      )
    ),
    Layer.provideMerge(runtimeLayer(features, config, parts)),
    Layer.provide(Layer.sync(FilesInUse, () => new Map())),
    watchLoops,
    Layer.provideMerge(Health.layer(config.drain.readinessDelay)),
    checkingOwner(config)
  )
}

const runtimeLayer = (features: ReadonlyArray<Feature>, config: RuntimeConfig, parts: Transports) =>
  electionLayer(
    config,
    tableOf(features, "election.strategy", ({ elections }) => elections)
  ).pipe(
    Layer.provideMerge(clusterLayer(config, parts)),
    Layer.provideMerge([
      Layer.effect(EventLog, makeEventLog),
      Layer.sync(Routes, makeRoutes),
      Layer.effect(
        Status,
        Effect.zipWith(followMuted(features), ProgramName, (muted, program) =>
          makeStatus(muted, noteMissingCommands(features, program))
        )
      )
    ]),
    Layer.provideMerge([Layer.succeed(CurrentConfig, config), Layer.succeed(Engines, engineKindsOf(features))])
  )

const startFeatures = Effect.fnUntraced(function* (
  features: ReadonlyArray<Feature>,
  config: RuntimeConfig,
  parts: object
) {
  yield* serveRuntime(features)
  yield* reportCredentials
  const elected = yield* electedServices
  const membership = yield* Membership
  let provided = Context.makeUnsafe<unknown>(new Map())
  // All code is loaded first. Otherwise the first features would report to other agents long before the API opens.
  const loaded = yield* Effect.forEach(features, (feature) =>
    Effect.promise(async () => ({ feature, layer: await feature.layer?.(config, parts) })).pipe(
      Effect.catchDefect((defect) => explainDefect(feature.name, defect))
    )
  )
  for (const { feature, layer } of loaded) {
    if (layer === undefined) continue
    // Fresh, because two agents in one program must not share a feature's state.
    const services = yield* Layer.build(Layer.fresh(layer)).pipe(
      Effect.provideContext(provided),
      Effect.provideContext(elected),
      // Without the compiler, a layer can fail with any error.
      Effect.orDie,
      Effect.catchDefect((defect) => explainDefect(feature.name, defect))
    )
    if ((Context.getOrUndefined(services, Membership) ?? membership) !== membership)
      yield* Effect.logWarning(replacesMembership, { feature: feature.name })
    provided = Context.merge(provided, services)
  }
  yield* watchProblems
  const { swim } = yield* PeerNetwork
  yield* completeJoin(config, { health: yield* Health, heartbeats: yield* Heartbeats, swim })
  const services: Context.Context<never> = provided
  return services
})

const replacesMembership =
  "this feature provides a Membership of its own, which all later features get instead of the agent's; use the agent's Membership, or hide yours with Layer.provide"

/**
 * Serves the probes, the agents' leader and reloads, and the events and the status with what these features add to
 * them.
 */
const serveRuntime = Effect.fnUntraced(function* (features: ReadonlyArray<Feature>) {
  yield* serveHealth
  yield* serveElection
  yield* serveEvents(yield* eventKindsOf(features))
  yield* serveStatus(statusFieldsOf(features))
  yield* serveReload
})

const info = Metric.gauge("info", { description: "1; the labels say which agent this is" })
const up = Metric.gauge("up", { description: "1 while the agent runs" })
const startTime = Metric.gauge("start_time_seconds", { description: "When the agent started, in Unix time" })

/** `info`, `up` and `start_time_seconds`, for as long as the scope is open. */
const processMetrics = ({ cluster, node }: RuntimeConfig): Layer.Layer<never> => {
  const labels = {
    cluster,
    node: node.id,
    zone: node.zone ?? "",
    version,
    node_version: process.versions.node
  }
  return Layer.effectDiscard(
    Effect.gen(function* () {
      yield* Metric.update(Metric.withAttributes(info, labels), 1)
      yield* Metric.update(up, 1)
      yield* Metric.update(startTime, DateTime.toEpochMillis(yield* DateTime.now) / 1000)
      yield* Effect.addFinalizer(() => Metric.update(up, 0))
    })
  )
}
