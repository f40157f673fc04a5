/** Real agents that may change members, and an operator at their command line. */
import { dirname } from "node:path"

import { assert } from "@effect/vitest"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { StatusReport } from "../builtIn.ts"
import { agreedLeader } from "./AgentCluster.ts"
import { configFile, eventually, freePorts, type RunningAgent, start, startAgent } from "./AgentProcess.ts"

/** Starts an agent for each entry of `settings`, which has its further sections. They find each other by SWIM. */
export const startLeavingFleet = async (settings: Readonly<Record<string, string>>, voters: ReadonlyArray<string>) => {
  const ids = Object.keys(settings)
  const keys = await configFile(`${newSwimKey()}\n`)
  const ports = await freePorts(ids.length)
  const address = (id: string) => `127.0.0.1:${ports[ids.indexOf(id)]}`
  const peers = voters.map((id) => `{ id: ${id}, address: "${address(id)}" }`).join(", ")
  const agents = new Map<string, RunningAgent>()
  const restart = async (id: string) => {
    const configuration = `
cluster: e2e
node: { id: ${id}, stateFolder: "${dirname(keys)}/state" }
api: { ops: "127.0.0.1:0" }
peer: { listen: "${address(id)}" }
membership: { mode: swim, interval: 500ms, deadAfter: 5s, keys_file: "${keys}", peers: [${peers}] }
drain: { readinessDelay: 0s, deadline: 10s }
decommission: { enabled: true }
${settings[id]}`
    agents.set(id, await startAgent(configuration))
  }
  const agent = (id: string) => agents.get(id) ?? assert.fail(`no agent ${id}`)
  await Promise.all(ids.map(restart))
  await agreedLeader(agents)
  const begin = (id: string, line: string) => start([...line.split(" "), "--endpoint", agent(id).url])
  const status = (id: string) => agent(id).read(StatusReport, "/v1/status")
  return {
    agent,
    restart,
    begin,
    status,
    leader: () => agreedLeader(agents),
    /** Runs a command at this agent, and checks its exit code. Returns all that it printed. */
    coterie: async (id: string, line: string, code = 0) => {
      const ended = await begin(id, line).ended
      assert.strictEqual(ended.code, code, `coterie ${line}\n${ended.stderr}${ended.stdout}`)
      return ended.stderr + ended.stdout
    },
    kill: async (id: string) => {
      agent(id).child.kill("SIGKILL")
      await agent(id).ended
      agents.delete(id)
    },
    untilStatusSays: (id: string, pattern: RegExp) =>
      eventually(
        async () => JSON.stringify(await status(id)),
        (text) => pattern.test(text)
      )
  }
}

/** The words of the start command that a running `coterie replace` prints. */
export const printedCommand = async ({ stderr }: { readonly stderr: () => string }) => {
  const text = await eventually(
    async () => stderr(),
    (printed) => /now:\n.*\n/.test(printed)
  )
  return (/now:\n(.*)\n/.exec(text)?.[1] ?? "").trim().split(" ")
}
