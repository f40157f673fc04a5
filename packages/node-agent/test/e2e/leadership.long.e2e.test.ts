/** Three agents whose leases no test waits for; they run from the first case to the last. */
import { assert, beforeAll, beforeEach, describe, it } from "@effect/vitest"

import { MembersReport } from "../../src/features/members/responses.ts"
import { ExplainLeaderReport, LeaderReport } from "../../src/runtime/election/responses.ts"
import { agreedLeader, makeLead, startCluster } from "./AgentCluster.ts"
import { eventually, run, type RunningAgent } from "./AgentProcess.ts"

/** Longer than `eventually` waits: whatever happens in time did not need a lease to run out. */
const leaseMillis = 60_000

const ids = ["n1", "n2", "n3"]
let agents: ReadonlyMap<string, RunningAgent>
let n1: RunningAgent
let n2: RunningAgent
let n3: RunningAgent

const coterie = (agent: RunningAgent, ...args: ReadonlyArray<string>) =>
  run([...args, "--endpoint", agent.url])

/** Has processes stand still while something happens. */
const whilePaused = async (paused: ReadonlyArray<RunningAgent>, happening: () => Promise<void>) => {
  for (const { child } of paused) child.kill("SIGSTOP")
  await happening().finally(() => {
    for (const { child } of paused) child.kill("SIGCONT")
  })
}

const drain = (agent: RunningAgent, method: "POST" | "DELETE") =>
  fetch(`${agent.url}/health/drain`, { method })

describe("leadership of three agents", () => {
  beforeAll(async () => {
    agents = await startCluster(ids, {
      membership: "interval: 200ms, deadAfter: 60s",
      settings: `election: { lease: ${leaseMillis}ms, cooldown: 5m }\ndrain: { readinessDelay: 0s }\n`
    })
    const [first, second, third] = agents.values()
    if (first === undefined || second === undefined || third === undefined) return assert.fail("no agents")
    n1 = first
    n2 = second
    n3 = third
  })

  beforeEach(() => makeLead(agents, "n1"))

  it("is explained by the leader wherever it is asked, and by others while the leader is silent", async () => {
    // A majority elects the leader, so the third vote may come later.
    const text = await eventually(
      () => coterie(n2, "why", "leader"),
      ({ stdout }) => /^n3 +granted +(lessPreferred|unwilling) /m.test(stdout)
    )
    assert.strictEqual(text.code, 0, text.stderr)
    assert.match(text.stdout, /^leader +n1$/m, text.stdout)
    assert.match(text.stdout, /^source +n1$/m)
    assert.match(text.stdout, /^lease +[\d.]+m?s left$/m)
    assert.match(text.stdout, /^n1 \* +granted +leads /m)

    const json = JSON.parse((await coterie(n2, "why", "leader", "--json")).stdout) as ExplainLeaderReport
    assert.deepInclude(json, { schema: "explain-leader/v1", node: "n2", servedBy: "n1" })
    assert.deepInclude(json.explanation, { strategy: "leasedQuorum", self: "n1", leader: "n1" })
    assert.notProperty(json, "leaderSilence")
    const left = json.explanation.leaseLeftMillis ?? 0
    assert.isTrue(left > 0 && left <= leaseMillis, `${left} ms left`)
    assert.deepStrictEqual(
      json.explanation.members.map(({ id }) => id),
      ids
    )

    await whilePaused([n1], async () => {
      const own = await n2.read(ExplainLeaderReport, "/v1/explain/leader")
      assert.deepInclude(own, { node: "n2", servedBy: "n2" })
      assert.match(own.leaderSilence ?? "", /^n1, which leads, did not answer \(timeout\)/)
      assert.strictEqual(own.explanation.leader, "n1")
    })
  })

  it("is handed over from the endpoint of a follower, and the new leader is confirmed", async () => {
    // A successor that is too busy to take over within 2 s loses its turn, and the command says so.
    const moved = await eventually(
      () => coterie(n3, "leader", "--transfer", "n2", "--wait"),
      ({ code }) => code !== 7
    )
    assert.strictEqual(moved.code, 0, moved.stderr)
    assert.match(moved.stdout, /^leader {2}n2$/m)
    assert.strictEqual(await agreedLeader(agents), "n2")

    const accepted = await coterie(n3, "leader", "--transfer", "n3", "--json")
    assert.strictEqual(accepted.code, 0, accepted.stderr)
    const { schema, from, node, released, to } = JSON.parse(accepted.stdout) as Record<string, unknown>
    assert.deepStrictEqual(
      { schema, from, node, released, to },
      { schema: "transfer/v1", from: "n2", node: "n3", released: true, to: "n3" }
    )
    await makeLead(agents, "n3")

    const again = await coterie(n3, "leader", "--transfer", "n3")
    assert.deepStrictEqual([again.code, again.stdout], [5, ""])
    assert.include(again.stderr, "it leads already")
    const stranger = await coterie(n3, "leader", "--transfer", "n9", "--wait")
    assert.deepStrictEqual([stranger.code, stranger.stdout], [5, ""])
    assert.include(stranger.stderr, "n9")
    assert.strictEqual(await agreedLeader(agents), "n3", "what was refused changed nothing")
  })

  it("that somebody else took ends with exit code 7", () =>
    whilePaused([n3], async () => {
      const moved = await coterie(n1, "leader", "--transfer", "n3", "--wait", "--timeout", "40s")
      assert.strictEqual(moved.code, 7, moved.stderr)
      // n2, unless the machine is so busy that the votes for it come late.
      const [, leader] = /(n[12]) leads instead of n3/.exec(moved.stderr) ?? []
      assert.match(moved.stdout, new RegExp(`^leader {2}${leader}( \\(this node\\))?$`, "m"), moved.stderr)
    }))

  it("that nobody takes in time ends with exit code 6, and without a leader there is nobody to ask", () =>
    whilePaused([n2, n3], async () => {
      const moved = await coterie(n1, "leader", "--transfer", "n2", "--wait", "--timeout", "1s")
      assert.strictEqual(moved.code, 6, moved.stderr)
      assert.include(moved.stderr, "still in progress after 1s: n1 was asked to transfer leadership to n2")
      const nobody = await coterie(n1, "leader", "--transfer", "n1")
      assert.strictEqual(nobody.code, 3)
      assert.include(nobody.stderr, "n1 knows of no leader")
    }))

  it("leaves an agent that drains", async () => {
    await drain(n1, "POST")
    await eventually(
      () => agreedLeader(agents),
      (leader) => leader !== "n1"
    )
    const text = await coterie(n1, "why", "leader")
    assert.match(text.stdout, /^n1 +\w+ +unwilling /m)
    await drain(n1, "DELETE")
  })

  it("stays where it is when all drain, and nobody is handed it", async () => {
    for (const agent of agents.values()) await drain(agent, "POST")
    for (const agent of agents.values())
      await eventually(
        () => agent.read(MembersReport, "/v1/members"),
        ({ members }) => members.every(({ draining }) => draining === true)
      )
    const leader = await agreedLeader(agents)
    const to = ids.find((id) => id !== leader)
    const refused = await fetch(`${n1.url}/v1/leader/transfer`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ to })
    })
    assert.strictEqual(refused.status, 412, await refused.text())

    const before = await n1.read(LeaderReport, "/leader")
    const round = async () =>
      Number(/^coterie_heartbeat_loop_iterations_total (\d+)/m.exec(await n1.text("/metrics"))?.[1])
    const from = await round()
    await eventually(round, (now) => now >= from + 6)
    const { term = Infinity } = await n1.read(LeaderReport, "/leader")
    // Whoever has just learnt that all drain may still have been letting go; a storm of resignations takes a term a round.
    assert.isAtMost(term - (before.term ?? 0), 1)
    for (const agent of agents.values()) await drain(agent, "DELETE")
  })

  it("is handed over when its agent is told to stop; the last case, as one agent is gone then", async () => {
    n1.child.kill("SIGTERM")
    const next = await eventually(
      () => n2.read(LeaderReport, "/leader"),
      ({ leader }) => leader !== undefined && leader !== "n1"
    )
    assert.include(["n2", "n3"], next.leader)
    assert.strictEqual((await n1.ended).code, 0)
  })
})
