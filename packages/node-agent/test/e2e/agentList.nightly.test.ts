/** Real agents on heartbeats whose list changes while they run. They have no engine. */
import { appendFile, readdir, readFile, rename, rm, writeFile } from "node:fs/promises"
import { dirname, join } from "node:path"

import { assert, it } from "@effect/vitest"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import type { KeptList } from "../../src/peers/agents/core/ownList.ts"
import { LeaderReport } from "../../src/runtime/election/responses.ts"
import { agreedLeader, makeLead } from "./AgentCluster.ts"
import { configFile, eventually, freePorts, type RunningAgent, start, startAgentFrom } from "./AgentProcess.ts"

const run = async (line: string, code = 0) => {
  const ended = await start(line.split(" ")).ended
  assert.strictEqual(ended.code, code, `coterie ${line}\n${ended.stderr}${ended.stdout}`)
  return ended.stderr + ended.stdout
}

const keptIn = (folder: string) =>
  readFile(join(folder, "agents.json"), "utf8").then(
    (text) => JSON.parse(text) as Partial<KeptList>,
    (): Partial<KeptList> => ({})
  )

/** Places and files for the agents `n1` to `n4`. */
const makeAgents = async () => {
  const keys = await configFile(`${newSwimKey()}\n`)
  const folder = dirname(keys)
  const ports = await freePorts(4)
  const address = (id: string) => `127.0.0.1:${ports[Number(id.slice(1)) - 1]}`
  const fileOf = (id: string) => join(folder, `coterie-${id}.yaml`)
  const stateOf = (id: string) => join(folder, "state", "e2e", id)
  const agents = new Map<string, RunningAgent>()
  const agent = (id: string) => agents.get(id) ?? assert.fail(`no agent ${id}`)
  const at = (id: string, line: string, code = 0) => run(`${line} --endpoint ${agent(id).url}`, code)
  const begin = async (id: string) => void agents.set(id, await startAgentFrom(fileOf(id)))
  const kill = async (id: string) => {
    agent(id).child.kill("SIGKILL")
    await agent(id).ended
    agents.delete(id)
  }
  const settings = (id: string) => ({
    cluster: "e2e",
    "node.stateFolder": "state",
    "api.ops": "127.0.0.1:0",
    "peer.listen": address(id),
    "membership.keys_file": keys,
    "membership.interval": "250ms",
    "election.lease": "2s",
    "drain.readinessDelay": "0s"
  })
  const write = (id: string, peers: Array<string>) =>
    writeFile(
      fileOf(id),
      `cluster: e2e
node: { id: ${id}, stateFolder: state }
api: { ops: "127.0.0.1:0" }
peer: { listen: "${address(id)}" }
membership: { interval: 250ms, keys_file: "${keys}", peers: ${JSON.stringify(peers.map((peer) => ({ id: peer, address: `http://${address(peer)}` })))} }
election: { lease: 2s }
drain: { readinessDelay: 0s }
`
    )
  const allow = (id: string) => appendFile(fileOf(id), "decommission: { enabled: true }\n")
  /** Every one of these agents has stored them as its peers, and as voters with their present folders. */
  const untilListed = (ids: Array<string>) =>
    eventually(
      () => Promise.all(ids.map((id) => keptIn(stateOf(id)))),
      (files) =>
        files.every(
          ({ list }) =>
            list?.peers.length === ids.length &&
            list.voters.length === ids.length &&
            files.every(({ folder }) => list.voters.some((voter) => voter.folder === folder))
        )
    )
  return {
    address,
    agent,
    agents,
    allow,
    at,
    begin,
    fileOf,
    folder,
    kill,
    settings,
    stateOf,
    untilListed,
    write
  }
}

const founders = ["n1", "n2", "n3"]

it("a voter that missed the first list votes with its folder, and not with an empty one", async () => {
  const { agent, agents, allow, at, begin, fileOf, kill, stateOf, untilListed, write } = await makeAgents()
  for (const id of founders) await write(id, founders).then(() => allow(id))
  await Promise.all(founders.map(begin))
  await eventually(
    () => readdir(stateOf("n3")),
    (files) => files.includes("founder")
  )
  // A new note needs every voter once.
  await eventually(
    async () => JSON.parse(await readFile(join(stateOf("n3"), "decisions.json"), "utf8")),
    ({ term }) => term > 0
  )
  await kill("n3")
  await write("n4", [...founders, "n4"])
  await writeFile(fileOf("n4"), (await readFile(fileOf("n4"), "utf8")).replace("interval:", "join: true, interval:"))
  await allow("n4").then(() => begin("n4"))
  await eventually(
    () => Promise.all(["n1", "n4"].map((id) => keptIn(stateOf(id)))),
    (files) => files.every(({ list }) => list?.voters.length === 4)
  )
  await kill("n2")

  await rename(stateOf("n3"), `${stateOf("n3")}.intact`)
  await begin("n3")
  await eventually(
    async () => agents.get("n3")?.stderr() ?? "",
    (log) => /agents\.list.*votes"?[:=] ?false/.test(log)
  )
  await kill("n3")
  assert.notInclude(await readdir(stateOf("n3")), "founder")

  await rm(stateOf("n3"), { recursive: true })
  await rename(`${stateOf("n3")}.intact`, stateOf("n3"))
  await begin("n3")
  await agreedLeader(agents)
  await at("n1", "decommission n2 --dead")
  await untilListed(["n1", "n3", "n4"])

  // The machine that was given up returns.
  await begin("n2")
  await eventually(
    async () => (await (await fetch(`${agent("n2").url}/v1/status`)).json()).findings,
    (findings) =>
      findings.length > 1 &&
      findings.every(({ code, role }) => role === (code === "agent.notListed" ? "cause" : "consequence"))
  )
  assert.strictEqual(await agent("n2").status("/health/ready"), 503)
}, 180_000)

it("agents join, leave and lose their folders without an edit, and an edit still applies", async () => {
  const { address, agent, agents, allow, at, begin, folder, kill, settings, stateOf, untilListed, write } =
    await makeAgents()
  for (const id of founders) await write(id, founders)
  await Promise.all(founders.map(begin))
  await agreedLeader(agents)
  await at("n1", "pause --for 1h")

  // Switched off, only a dry run works. A reload switches it on.
  assert.match(
    await at("n1", "decommission n3 --dry-run"),
    /take n3 out of the agents' voters\nwarning: .*set decommission.enabled/
  )
  assert.include(await at("n1", "decommission n3", 5), "set decommission.enabled: true")
  for (const id of founders) await allow(id).then(() => agent(id).child.kill("SIGHUP"))
  await eventually(
    async () => [...agents.values()].every((one) => one.stderr().includes("decommission.enabled")),
    Boolean
  )
  assert.notInclude(await readdir(stateOf("n1")), "agents.json")

  const peers = ["n1", "n2", "n4"].map((id) => `--peer=${id}=http://${address(id)}`)
  const values = Object.entries(settings("n4")).map(([key, value]) => `${key}=${value}`)
  const joinLine = `join n4 --folder ${folder} ${[...peers, ...values].join(" ")} decommission.enabled=true`
  assert.include(await run(`${joinLine} backend.knd=etcd`, 2), "got backend.knd; no file was written")
  await run(joinLine)
  // A new agent asks only the peers that its file names.
  await makeLead(agents, "n1")
  await begin("n4")
  await untilListed(["n1", "n2", "n3", "n4"])

  assert.match(await at("n4", "decommission n1"), /n1 is decommissioned\n$/)
  assert.strictEqual((await agent("n1").ended).code, 0)
  agents.delete("n1")
  await untilListed(["n2", "n3", "n4"])

  // The file of n4 does not name n3, and its folder is lost.
  await kill("n4")
  await rm(stateOf("n4"), { recursive: true })
  await begin("n4")
  await untilListed(["n2", "n3", "n4"])

  // With n4 gone for good, the operator edits the two other files.
  await kill("n4")
  for (const id of ["n2", "n3"]) {
    await kill(id)
    await write(id, ["n2", "n3"])
    await allow(id)
    await begin(id)
  }
  await untilListed(["n2", "n3"])
  assert.include(await at("n3", "drain"), "paused")
}, 180_000)

it("the last voter goes on alone, and two lost ones that return together follow it", async () => {
  const { agent, agents, allow, at, begin, kill, stateOf, untilListed, write } = await makeAgents()
  for (const id of founders) await write(id, founders)
  await allow("n1").then(() => Promise.all(founders.map(begin)))
  await agreedLeader(agents)
  await at("n1", "pause --for 1h")
  assert.include(await at("n2", "recover-quorum --yes", 5), "set decommission.enabled: true")
  await Promise.all(["n2", "n3"].map(kill))
  await eventually(() => at("n1", "recover-quorum --yes"), Boolean)
  assert.match(agent("n1").stderr(), /"audit".*gave up the votes of n2 and n3/)
  const { term } = await agent("n1").read(LeaderReport, "/leader")

  // While the survivor is down, the lost voters elect a leader with their old list, and it changes the overrides.
  await kill("n1")
  for (const id of ["n2", "n3"]) await allow(id).then(() => begin(id))
  await agreedLeader(agents)
  await at("n2", "resume")
  assert.isBelow((await agent("n2").read(LeaderReport, "/leader")).term, term)

  await begin("n1")
  await untilListed(founders)
  await kill("n1")
  await eventually(
    () => agreedLeader(agents),
    (leader) => leader !== "n1"
  )
  assert.isAbove((await agent("n2").read(LeaderReport, "/leader")).term, term)
  assert.include(await at("n3", "drain"), "paused")
  assert.deepStrictEqual((await keptIn(stateOf("n3"))).list?.recovery?.lost, ["n2", "n3"])
}, 180_000)
