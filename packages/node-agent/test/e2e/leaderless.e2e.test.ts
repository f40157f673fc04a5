import { assert, it } from "@effect/vitest"

import { agentConfig, freePorts, startAgent } from "./AgentProcess.ts"

it("a voter that has never led says so in its metrics, for the alert that no node leads", async () => {
  const ports = await freePorts(3)
  const peers = ports.map((port, index) => `{ id: n${index + 1}, address: "http://127.0.0.1:${port}" }`)
  const agent = await startAgent(agentConfig("n1", `membership: { peers: [${peers.join(", ")}] }`, ports[0]))
  assert.match(await agent.text("/metrics"), /^coterie_election_is_leader\{.*\} 0$/m)
})
