/** `ApiServer` with the `layer` that programs build from `AgentBlocks`. */
import { Membership, Reachability } from "@coterie/membership"
import { Context, Effect, Layer } from "effect"

import { AgentBlocks } from "../AgentBlocks.ts"
import type { AgentConfig } from "../AgentConfig.ts"
import type { AgentFailed } from "../AgentFailed.ts"
import { ApiServer as Listener } from "../api/ApiServer.ts"
import { makeRoutes, Routes } from "../api/Routes.ts"
import { listen } from "../api/server/listen.ts"
import { membersLayer } from "../features/members/layer.ts"
import type { Health } from "../Health.ts"
import { configuredList } from "../runtime/agents/keepList.ts"
import { PeerNetwork } from "../runtime/cluster/PeerNetwork.ts"
import { CurrentConfig } from "../runtime/CurrentConfig.ts"
import { AgentElection } from "../runtime/election/AgentElection.ts"
import { EventLog } from "../runtime/events/EventLog.ts"
import { serveRuntime } from "../runtime/serveRuntime.ts"
import { makeStatus, Status } from "../runtime/status/Status.ts"

/** Tells where the agent's API is listening. It is the same service as `ApiServer` of `@coterie/node-agent/compose`. */
export class ApiServer extends Listener {
  /**
   * Serves an agent's API on `api.ops` until the scope closes. Of blocks that `Agent.layer` did not make, it serves the
   * probes, metrics, status, members, events and the agents' leader. Fails with `AgentFailed` when the port cannot be
   * opened.
   */
  static readonly layer = (config: AgentConfig): Layer.Layer<ApiServer, AgentFailed, AgentBlocks | Health> =>
    Layer.provide(listen(config), Layer.effectContext(AgentBlocks.use(servicesOf)))
}

const servicesOf = Effect.fnUntraced(function* (blocks: AgentBlocks["Service"]) {
  const { clusterLeader, election, leaderlessMillis = Effect.succeed(0), reachability, routes, swim } = blocks
  const services = Context.make(Routes, routes ?? makeRoutes()).pipe(
    Context.add(PeerNetwork, {
      agents: configuredList(blocks.config),
      agentsExchange: undefined,
      calls: reachability.calls,
      keyring: undefined,
      swim
    })
  )
  if (routes !== undefined) return services
  const runtime = services.pipe(
    Context.add(CurrentConfig, blocks.config),
    Context.add(Membership, blocks.membership),
    Context.add(Reachability, reachability),
    // The routes only read events and start no task.
    Context.add(EventLog, { ...blocks.events, record: () => Effect.void }),
    Context.add(
      Status,
      makeStatus(Effect.succeed(blocks.config.diagnosis.ignore), (finding) => finding)
    ),
    Context.add(AgentElection, {
      clusterLeader,
      election,
      leaderlessMillis,
      note: undefined,
      whileLeading: () => Effect.void
    })
  )
  yield* Effect.provideContext(Effect.andThen(serveRuntime([]), Layer.build(membersLayer)), runtime)
  return services
})
