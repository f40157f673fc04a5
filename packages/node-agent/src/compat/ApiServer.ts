import { Layer } from "effect"

import { AgentBlocks } from "../AgentBlocks.ts"
import type { AgentConfig } from "../AgentConfig.ts"
import type { AgentFailed } from "../AgentFailed.ts"
import { ApiServer as Listener } from "../api/ApiServer.ts"
import { makeRoutes, Routes } from "../api/Routes.ts"
import { listen } from "../api/server/listen.ts"
import type { Health } from "../Health.ts"
import { PeerNetwork } from "../runtime/cluster/PeerNetwork.ts"

/** The open listener for operators; the same service as `ApiServer` of `@coterie/node-agent/compose`. */
export class ApiServer extends Listener {
  /** Serves a running agent's API on `api.ops` until the scope closes. Fails with `AgentFailed` when the port cannot be opened. */
  static readonly layer = (config: AgentConfig): Layer.Layer<ApiServer, AgentFailed, AgentBlocks | Health> =>
    Layer.unwrap(
      AgentBlocks.useSync(({ reachability: { calls }, routes, swim }) =>
        Layer.provide(listen(config), [
          Layer.succeed(PeerNetwork, { calls, keyring: undefined, swim }),
          Layer.succeed(Routes, routes ?? makeRoutes())
        ])
      )
    )
}
