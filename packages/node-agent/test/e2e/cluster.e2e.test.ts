import { assert, describe, it } from "@effect/vitest"

import { MembersReport } from "../../src/features/members/responses.ts"
import { HealthReport } from "../../src/runtime/health/responses.ts"
import { agreedLeader, startCluster } from "./AgentCluster.ts"
import { agentConfig, eventually, freePorts, run, type RunningAgent, startAgent } from "./AgentProcess.ts"

const statesSeenBy = async (agent: RunningAgent): Promise<string> =>
  (await agent.read(MembersReport, "/v1/members")).members.map(({ id, state }) => `${id} ${state}`).join(", ")

describe("three agents", () => {
  it("meet, agree on a leader, survive its death, and see a drained node leave", async () => {
    const agents = await startCluster(["n1", "n2", "n3"], {
      membership: "interval: 200ms, deadAfter: 2s",
      settings: "election: { lease: 2s }\ndrain: { readinessDelay: 500ms, deadline: 10s }\n"
    })
    for (const agent of agents.values()) {
      await eventually(
        () => statesSeenBy(agent),
        (states) => states === "n1 alive, n2 alive, n3 alive"
      )
      await eventually(
        () => agent.status("/health/ready"),
        (status) => status === 200
      )
    }
    // On a machine that is busy enough a lease may run out between two looks.
    const leader = await eventually(
      async () => {
        const id = await agreedLeader(agents)
        const answers = await Promise.all([...agents.values()].map((agent) => agent.status("/leader")))
        return {
          id,
          isRight: answers.every((status, index) => status === ([...agents.keys()][index] === id ? 200 : 503))
        }
      },
      ({ isRight }) => isRight
    ).then(({ id }) => id)

    agents.get(leader)?.child.kill("SIGKILL")
    agents.delete(leader)
    const next = await eventually(
      () => agreedLeader(agents),
      (id) => id !== leader
    )
    const staying = agents.get(next)
    const leaving = [...agents].find(([id]) => id !== next)?.[1]
    if (staying === undefined || leaving === undefined) return assert.fail(`${next} is none of the survivors`)
    await eventually(
      () => statesSeenBy(staying),
      (states) => states.includes(`${leader} dead`)
    )
    const status = await eventually(
      () => run(["status", "--fail-on", "degraded", "--endpoint", staying.url]),
      ({ stdout }) => stdout.includes(`! agent ${leader} is dead [agent.down]`)
    )
    assert.strictEqual(status.code, 4)
    assert.strictEqual(await staying.status("/health/ready"), 200, "a dead peer makes nobody else unready")

    const refused = await eventually(
      () => run(["leader", "--transfer", leader, "--endpoint", leaving.url]),
      // Nobody leads for a moment when a lease ran out.
      ({ code }) => code !== 3
    )
    assert.strictEqual(refused.code, 5, refused.stderr)
    assert.match(refused.stderr, new RegExp(`does not hand leadership to ${leader}: unreachable for`))

    leaving.child.kill("SIGTERM")
    await eventually(
      () => leaving.status("/health/ready"),
      (answer) => answer === 503
    )
    assert.strictEqual((await leaving.read(HealthReport, "/health/ready")).status, "draining")
    assert.strictEqual(await leaving.status("/health/live"), 200)
    const ended = await leaving.ended
    assert.strictEqual(ended.code, 0, ended.stderr)
    await eventually(
      () => statesSeenBy(staying),
      (states) => states.includes(" left")
    )
    assert.strictEqual(await staying.status("/health/live"), 200)
  })
})

describe("heartbeats that are none", () => {
  it("are refused and counted; the agent goes on", async () => {
    const [port] = await freePorts(1)
    const agent = await startAgent(agentConfig("n1", "membership: { interval: 100ms }\n", port))
    /** The status, or 0 when the connection was cut. */
    const post = (body: string) =>
      fetch(`http://127.0.0.1:${port}/coterie/heartbeat`, { method: "POST", body }).then(
        ({ status }) => status,
        () => 0
      )
    assert.strictEqual(await post("not json"), 400)
    assert.strictEqual(await post("[".repeat(1000)), 400)
    assert.strictEqual(await post('{"_tag":"Beat","protocol":1}'), 400)
    assert.include([0, 413], await post("x".repeat(5_000_000)))
    // A connection that was cut may be counted a moment later.
    const metrics = await eventually(
      () => agent.text("/metrics"),
      (text) => /^coterie_heartbeat_refused_total\{reason="too_large"\} 1$/m.test(text)
    )
    assert.match(metrics, /^coterie_heartbeat_refused_total\{reason="malformed"\} 3$/m)
    assert.strictEqual(await agent.status("/health/live"), 200)
  })
})
