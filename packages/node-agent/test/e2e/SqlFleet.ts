/** Three agents beside rqlite that also run six shards with standbys. */
import { startRqliteCluster } from "@coterie/tools-engines"
import { Effect, Scope } from "effect"

import { tokenLine } from "../../src/config/files/apiTokens.ts"
import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { agreedLeader } from "./AgentCluster.ts"
import { agentConfig, configFile, freePorts, type RunningAgent, startAgent } from "./AgentProcess.ts"
import { customProgram } from "./SqlConsole.ts"

/** Starts them until the scope closes. They accept `viewerToken` with the role viewer. */
export const startSqlFleet = async (scope: Scope.Scope, viewerToken: string) => {
  const agents = new Map<string, RunningAgent>()
  const { nodes } = await Effect.runPromise(Scope.provide(startRqliteCluster(), scope))
  const keys = await configFile(`${newSwimKey()}\n`)
  const tokens = await configFile(`${tokenLine(viewerToken, { name: "vera", role: "viewer" })}\n`)
  const ports = await freePorts(nodes.length)
  const peers = ports.map((port, index) => `{ id: n${index + 1}, address: "127.0.0.1:${port}" }`).join(", ")
  const started = nodes.map(async ({ url }, index) => {
    const settings = `
membership: { interval: 500ms, deadAfter: 10s, keys_file: "${keys}", peers: [${peers}] }
backend: { kind: rqlite, url: "${url}" }
locality: { interval: 1s }
decommission: { enabled: true }`
    const id = `n${index + 1}`
    agents.set(
      id,
      await startAgent(agentConfig(id, settings, ports[index]), {
        ...customProgram,
        ROOMS: "6",
        COTERIE_API__TOKENS_FILE: tokens,
        COTERIE_API__GRANT_EVERY_LOCAL_USER: "operator"
      })
    )
  })
  await Promise.all(started)
  await agreedLeader(agents)
  return agents
}
