import { assert, it } from "@effect/vitest"

import { LeaderReport } from "../../src/runtime/election/responses.ts"
import { makeLead, startCluster } from "./AgentCluster.ts"
import { eventually } from "./AgentProcess.ts"

it("an agent hands its leadership over on SIGTERM", async () => {
  const agents = await startCluster(["n1", "n2", "n3"], {
    membership: "interval: 200ms, deadAfter: 60s",
    settings: "election: { lease: 30s, cooldown: 5m }\ndrain: { readinessDelay: 0s }\n"
  })
  // A new voter that has missed the first election elects nobody else for one lease. One that has led is past that wait.
  for (const id of ["n2", "n3", "n1"]) await makeLead(agents, id)
  const stopped = agents.get("n1")
  agents.delete("n1")
  const stoppedAt = performance.now()
  stopped.child.kill("SIGTERM")
  await eventually(
    () => agents.get("n2").read(LeaderReport, "/leader"),
    ({ leader }) => agents.has(leader)
  )
  assert.isBelow(performance.now() - stoppedAt, 25_000, "the successor has waited for the lease")
  assert.strictEqual((await stopped.ended).code, 0)
})
