/** Agents on SWIM: one cluster, which loses its members one after the other. */
import { stat } from "node:fs/promises"
import { join } from "node:path"

import { assert, beforeAll, describe, it } from "@effect/vitest"

import type { NodeDrainReport, OverridesReport } from "../../src/features/drain/responses.ts"
import type { KeyringChangeReport, KeyringReport } from "../../src/features/keyring/responses.ts"
import { MembersReport } from "../../src/features/members/responses.ts"
import { agreedLeader } from "./AgentCluster.ts"
import { configFile, eventually, run, type RunningAgent, start } from "./AgentProcess.ts"
import { startSwimCluster, type SwimCluster } from "./SwimCluster.ts"

const voters = ["n1", "n2", "n3"]
const ids = [...voters, "n4"]

let cluster: SwimCluster

const agent = (id: string): RunningAgent => cluster.agents.get(id) ?? assert.fail(`${id} does not run`)

const membersSeenBy = async ({ read }: RunningAgent) => (await read(MembersReport, "/v1/members")).members

/** Waits until these agents see these states. */
const see = async (agents: Iterable<RunningAgent>, expected: string): Promise<void> => {
  for (const one of agents)
    await eventually(
      async () => (await membersSeenBy(one)).map(({ id, state }) => `${id} ${state}`).join(", "),
      (states) => states.includes(expected)
    )
}

const coterie = (asked: RunningAgent, ...args: ReadonlyArray<string>) => run([...args, "--endpoint", asked.url])

/** Runs a command against an agent, which must succeed, and returns its report. */
const report = async (asked: RunningAgent, ...args: ReadonlyArray<string>): Promise<unknown> => {
  const { code, stderr, stdout } = await coterie(asked, ...args, "--json")
  assert.strictEqual(code, 0, stderr)
  return JSON.parse(stdout)
}

const allAlive = ids.map((id) => `${id} alive`).join(", ")

describe("agents on SWIM", () => {
  beforeAll(async () => {
    cluster = await startSwimCluster(ids, voters)
    await see(cluster.agents.values(), allAlive)
  })

  it("elect a voter, whom a node without a vote knows", async () => {
    const n4 = agent("n4")
    const { answer, leader } = await eventually(
      async () => ({ leader: await agreedLeader(cluster.agents), answer: await fetch(`${n4.url}/leader`) }),
      ({ answer: { headers }, leader }) => headers.get("x-leader-id") === leader
    )
    assert.include(voters, leader)
    assert.strictEqual(answer.status, 503)
    const why = (await report(n4, "why", "leader")) as { readonly servedBy: string }
    assert.include(voters, why.servedBy, "the leader explains itself to a node without a vote")

    const wide = await eventually(
      () => membersSeenBy(n4),
      (members) => members.every(({ rttMs, self }) => self || rttMs !== undefined)
    )
    for (const { version } of wide) assert.match(version ?? "", /^\d+\.\d+\.\d+/)
  })

  it("rotate their keys while they run, and a node that restarts with the old file of keys is one of them", async () => {
    const n1 = agent("n1")
    const n3 = agent("n3")
    const before = (await report(n1, "keyring", "list")) as KeyringReport
    const old = before.rings[0]?.keys?.[0]?.keyId ?? ""

    const { stdout: newKey } = await run(["keyring", "generate"])
    const keyFile = await configFile(newKey)
    const installed = (await report(n1, "keyring", "install", keyFile)) as KeyringChangeReport
    assert.deepStrictEqual(
      installed.rings.map(({ detail, keys, node }) => [node, keys?.length, detail]),
      ids.map((id) => [id, 2, undefined])
    )
    const tooEarly = await coterie(n1, "keyring", "remove", old)
    assert.deepStrictEqual([tooEarly.code, tooEarly.stdout], [5, ""])
    assert.include(tooEarly.stderr, `key ${old} is in use on n1, n2, n3, n4; use another key first`)
    await report(n1, "keyring", "use", installed.keyId)
    await report(n1, "keyring", "remove", old)
    const list = await coterie(n1, "keyring", "list")
    assert.include(list.stdout, `${installed.keyId}  4 of 4      4 of 4   -`)
    assert.notInclude(list.stdout, old)

    n3.child.kill("SIGTERM")
    assert.strictEqual((await n3.ended).code, 0)
    const again = await cluster.restart("n3")
    cluster.agents.set("n3", again)
    await see([again, n1], allAlive)
    for (const { stderr } of [n1, again]) assert.notInclude(stderr(), newKey.trim())
    const kept = join(cluster.folder, "state", "e2e", "n3", "keyring.json")
    assert.strictEqual((await stat(kept)).mode & 0o777, 0o600)
  })

  it("drain a node from any other, over its restart and that of the leader, until it is undrained", async () => {
    const ready = (id: string) => agent(id).status("/health/ready")
    const stranger = await coterie(agent("n4"), "drain", "n9")
    assert.deepStrictEqual([stranger.code, stranger.stdout], [5, ""])
    assert.include(stranger.stderr, "n9 is not a member; the members are n1, n2, n3 and n4")
    const dry = (await report(agent("n1"), "drain", "n2", "--dry-run")) as NodeDrainReport
    assert.deepInclude(dry, { node: "n2", decided: false, draining: false })

    const drained = await coterie(agent("n4"), "drain", "n2", "--wait", "--reason", "new disk")
    assert.strictEqual(drained.code, 0, drained.stderr)
    assert.match(drained.stdout, /^n2 is drained until coterie undrain n2, even across restarts\nnothing is left/)
    assert.strictEqual(await ready("n2"), 503)
    assert.notStrictEqual(await agreedLeader(cluster.agents), "n2")

    const restarted = ["n2", await agreedLeader(cluster.agents)]
    for (const id of restarted) {
      agent(id).child.kill("SIGTERM")
      await agent(id).ended
      cluster.agents.set(id, await cluster.restart(id))
    }
    assert.strictEqual(await ready("n2"), 503, "also before it has heard from the others")
    await see(cluster.agents.values(), allAlive)
    const { stdout } = await coterie(agent("n3"), "drain")
    assert.match(stdout, /^drained: n2\n.*127.0.0.1 \(claims to be .+\) drained n2: new disk/)

    assert.strictEqual((await coterie(agent("n3"), "undrain", "n2")).stdout, "n2 is no longer drained\n")
    await eventually(
      () => ready("n2"),
      (status) => status === 200
    )
    await eventually(
      () => coterie(agent("n1"), "events"),
      ({ stdout }) => stdout.includes(" undrained n2")
    )
  })

  it("pause all moves in the cluster from any node, for as long as was asked", async () => {
    const begun = Date.now()
    const paused = (await report(agent("n4"), "pause", "--for", "2h")) as OverridesReport
    const until = Date.parse(paused.pausedUntil ?? "")
    assert.isTrue(until >= begun + 7_200_000 && until <= Date.now() + 7_200_000, paused.pausedUntil)
    assert.deepInclude(await report(agent("n1"), "drain"), { pausedUntil: paused.pausedUntil })
    assert.notProperty(await report(agent("n2"), "resume"), "pausedUntil")
  })

  it("change no keys while one of them is dead, unless by force", async () => {
    const n1 = agent("n1")
    agent("n4").child.kill("SIGKILL")
    cluster.agents.delete("n4")
    await see(cluster.agents.values(), "n4 dead")
    const { rings } = (await report(n1, "keyring", "list")) as KeyringReport
    const keyId = rings[0]?.keys?.[0]?.keyId ?? ""
    const refused = await coterie(n1, "keyring", "use", keyId)
    assert.strictEqual(refused.code, 5)
    assert.include(refused.stderr, "n4 would miss this while dead")
    await report(n1, "keyring", "use", keyId, "--force")
  })

  it("declare a dead member left when an operator says so, and nobody else", async () => {
    const n1 = agent("n1")
    const n2 = agent("n2")
    const forceLeave = (id: string) => coterie(n1, "members", "force-leave", id)
    const refused = await Promise.all(["n1", "n2", "n9", "two words"].map(forceLeave))
    assert.deepStrictEqual(
      refused.map(({ code, stdout }) => [code, stdout]),
      [
        [5, ""],
        [5, ""],
        [5, ""],
        [2, ""]
      ]
    )
    const reasons = [
      "n1 is alive; that is this node",
      "n2 is alive; stop its agent",
      "n9 is not a known member",
      "NODE is not a valid id"
    ]
    for (const [index, reason] of reasons.entries()) assert.include(refused[index]?.stderr ?? "", reason)

    const { stdout } = await forceLeave("n4")
    assert.strictEqual(stdout, "n4 was dead and is now marked as left; n1 informs the other members\n")
    await see([n1, n2], "n4 left")
    assert.deepInclude(await report(n1, "members", "force-leave", "n4"), { member: "n4", was: "left" })
    const past = await coterie(n2, "events")
    assert.match(past.stdout, /member {4}n4 {2}dead -> left: .*n1/)
  })

  it("say why a killed leader is dead, elect the next, and see a stopped one leave", async () => {
    const leader = await agreedLeader(cluster.agents)
    const killed = agent(leader)
    cluster.agents.delete(leader)
    const [staying, leaving] = cluster.agents.values()
    if (staying === undefined || leaving === undefined) return assert.fail("two are left")
    const following = start(["events", "-f", "--json", "--endpoint", leaving.url])
    await eventually(
      async () => following.stdout(),
      (text) => text.includes('"_tag":"leader"')
    )
    killed.child.kill("SIGKILL")
    const line = await eventually(
      async () =>
        following
          .stdout()
          .split("\n")
          .find((text) => text.includes(`"member":"${leader}"`) && text.includes('"to":"dead"')),
      (text) => text !== undefined
    )
    assert.match(line ?? "", /"from":"suspect".*"reason":"declared dead by n\d, /)
    const member = (await membersSeenBy(leaving)).find(({ id }) => id === leader)
    assert.match(member?.reason ?? "", /^declared dead by n\d, /)
    const table = await coterie(leaving, "members", "--wide")
    assert.match(table.stdout, new RegExp(`^${leader} +dead .* declared dead by n\\d, `, "m"))
    const past = await coterie(leaving, "events", "--since", "1h")
    assert.match(past.stdout, new RegExp(`^\\S+Z  member    ${leader}  suspect -> dead: declared dead by `, "m"))
    const next = await eventually(
      () => agreedLeader(cluster.agents),
      (id) => id !== leader
    )
    assert.include(voters, next)

    leaving.child.kill("SIGTERM")
    assert.strictEqual((await leaving.ended).code, 0)
    assert.strictEqual((await following.ended).code, 0, "the stream of events ends with its agent")
    const [gone] = [...cluster.agents].find(([, one]) => one === leaving) ?? []
    await see([staying], `${gone} left`)
  })

  it("do not start with a file of keys that holds none", async () => {
    const keys = await configFile("hunter2\n")
    const file = await configFile(
      `cluster: e2e\nnode: { id: n1 }\nmembership: { keys_file: "${keys}", peers: [{ id: n1 }] }\n`
    )
    const { code, stderr } = await run(["agent", "-c", file])
    assert.strictEqual(code, 9)
    assert.include(stderr, `membership.keys_file: ${keys} line 1 is not a key`)
    assert.notInclude(stderr, "hunter2")
  })
})
