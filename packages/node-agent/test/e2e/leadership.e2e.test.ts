import { assert, it } from "@effect/vitest"

import { LeaderReport } from "../../src/runtime/election/responses.ts"
import { agreedLeader, startCluster } from "./AgentCluster.ts"
import { eventually } from "./AgentProcess.ts"

it("an agent hands its leadership over on SIGTERM", async () => {
  // The lease is longer than `eventually` waits, so it cannot expire in time.
  const agents = await startCluster(["n1", "n2", "n3"], {
    membership: "interval: 200ms, deadAfter: 60s",
    settings: "election: { lease: 60s, cooldown: 5m }\ndrain: { readinessDelay: 0s }\n"
  })
  const id = await agreedLeader(agents)
  const stopped = agents.get(id)
  agents.delete(id)
  stopped.child.kill("SIGTERM")
  const [other] = agents.values()
  await eventually(
    () => other.read(LeaderReport, "/leader"),
    ({ leader }) => agents.has(leader)
  )
  assert.strictEqual((await stopped.ended).code, 0)
})
