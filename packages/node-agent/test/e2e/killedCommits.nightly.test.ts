/**
 * The agents' leader is killed at each step of a COMMIT. `COTERIE_KILLS=100` sets the number of kills; by default there
 * is one at each step.
 */
import { existsSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { assert, it } from "@effect/vitest"
import { type Client, DatabaseError } from "pg"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { OverridesReport } from "../../src/features/drain/responses.ts"
import { agreedLeader, makeLead } from "./AgentCluster.ts"
import { configFile, eventually, freePorts, type RunningAgent, startAgent } from "./AgentProcess.ts"
import { customProgram, startConsole } from "./SqlConsole.ts"

const steps = [
  { name: "before COMMIT" },
  { name: "before its own write", order: { by: "leader", at: "before" } },
  { name: "after its own write", order: { by: "leader", at: "after" } },
  { name: "before a voter's write", order: { by: "voter", at: "before" } },
  { name: "after a voter's write", order: { by: "voter", at: "after" } },
  { name: "after COMMIT has returned" }
]
const kills = Number(process.env["COTERIE_KILLS"] ?? steps.length)
const failures: Readonly<Record<string, string>> = { 40003: "unknown", 58000: "refused" }
const ids = ["n1", "n2", "n3"]

const startFleet = async () => {
  const keys = await configFile(`${newSwimKey()}\n`)
  const folder = dirname(keys)
  const orderFile = join(folder, "order.json")
  const ports = await freePorts(2 * ids.length)
  const peers = ids.map((id, index) => `{ id: ${id}, address: "127.0.0.1:${ports[index]}" }`).join(", ")
  const environment = {
    ...customProgram,
    KILL_ORDER: orderFile,
    NODE_OPTIONS: `--import=${join(process.env["COTERIE_PROGRAMS"] ?? "", "killAtWrite.js")}`
  }
  const agents = new Map<string, RunningAgent>()
  const start = async (id: string) => {
    const index = ids.indexOf(id)
    const configuration = `
cluster: e2e
node: { id: ${id}, stateFolder: "${folder}/state" }
api: { ops: "127.0.0.1:${ports[ids.length + index]}" }
peer: { listen: "127.0.0.1:${ports[index]}" }
membership: { interval: 250ms, deadAfter: 2s, keys_file: "${keys}", peers: [${peers}] }
election: { lease: 2s }`
    agents.set(id, await startAgent(configuration, environment))
  }
  await Promise.all(ids.map(start))
  return { agents, orderFile, start, agent: (id: string) => agents.get(id) ?? assert.fail(id) }
}

/** Each batch takes back what the last stored one did, and has four more changes. */
const beginBatch = (client: Client, round: number, lastStored: number | undefined) =>
  client.query(`BEGIN;
    ${lastStored === undefined ? "" : `UNDRAIN NODE 'spare-${lastStored}a'; UNDRAIN NODE 'spare-${lastStored}b';`}
    DRAIN NODE 'spare-${round}a'; DRAIN NODE 'spare-${round}b';
    PIN SLOT 0 TO 'round-${round}'; PIN SLOT 1 TO 'round-${round}'`)

const stateAfter = (round: number | undefined) =>
  round === undefined ? [] : [`spare-${round}a`, `spare-${round}b`, `round-${round}`, `round-${round}`]

const stateIn = ({ drained, pins }: OverridesReport) => [...drained, ...pins.map(({ node }) => node)]

it(
  "all agents have all of a batch or none of it, and an acknowledged batch is never lost",
  { timeout: 120_000 + kills * 30_000 },
  async () => {
    const { agent, agents, orderFile, start } = await startFleet()
    const { connected } = await startConsole(agent("n1").url, [], customProgram)
    const counts = new Map<string, number>()
    let lastStored: number | undefined

    const commitAndKill = async (client: Client, round: number, leader: RunningAgent) => {
      const { name, order } = steps[round % steps.length] ?? assert.fail()
      await beginBatch(client, round, lastStored)
      if (order !== undefined) writeFileSync(orderFile, JSON.stringify({ ...order, pid: leader.child.pid }))
      if (name === "before COMMIT") leader.child.kill("SIGKILL")
      const outcome = await client.query("COMMIT").then(
        () => "acknowledged",
        (error: unknown) =>
          (error instanceof DatabaseError ? failures[error.code ?? ""] : undefined) ?? Promise.reject(error)
      )
      // On a busy machine leadership may have moved, so that the order was for nobody.
      const missed = existsSync(orderFile)
      rmSync(orderFile, { force: true })
      leader.child.kill("SIGKILL")
      await leader.ended
      return { outcome, step: missed ? "missed its step" : name }
    }

    await connected(async (client) => {
      for (let round = 0; round < kills; round += 1) {
        // The console asks n1. In turn, each step kills that agent, and a leader behind it.
        const victim =
          (round + Math.floor(round / steps.length)) % 2 === 0 ? "n1" : (await agreedLeader(agents)).replace("n1", "n2")
        await makeLead(agents, victim)
        const { outcome, step } = await commitAndKill(client, round, agent(victim))
        const where = `round ${round}, ${victim} killed ${step}, ${outcome}`
        const survivor = agent(victim === "n3" ? "n2" : "n3")
        const next = await eventually(
          () => survivor.read(OverridesReport, "/v1/steering"),
          () => true
        )
        const isStored = next.drained.includes(`spare-${round}a`)
        if (isStored) lastStored = round
        assert.deepStrictEqual(stateIn(next), stateAfter(lastStored), where)
        if (outcome !== "unknown") assert.strictEqual(isStored, outcome === "acknowledged", where)
        await start(victim)
        for (const id of ids) {
          const copy = await eventually(
            () => agent(id).read(OverridesReport, "/v1/steering/local"),
            ({ version }) => version === next.version
          )
          assert.deepStrictEqual(stateIn(copy), stateAfter(lastStored), `${where}, at ${id}`)
        }
        const key = `${step}, ${victim === "n1" ? "the asked agent" : "behind it"}: ${outcome}, ${isStored ? "stored" : "not stored"}`
        counts.set(key, (counts.get(key) ?? 0) + 1)
        process.stdout.write(`${where}, ${isStored ? "stored" : "not stored"}\n`)
      }
    })
    const lines = [...counts].map(([key, count]) => `${key}: ${count}`).toSorted()
    process.stdout.write(`${kills} kills of the leader\n${lines.join("\n")}\n`)
    assert.isDefined(lastStored, "no batch was stored")
    assert.isBelow(
      [...counts].reduce((sum, [key, count]) => sum + (key.startsWith("missed") ? count : 0), 0),
      kills / 2,
      lines.join("\n")
    )
  }
)
