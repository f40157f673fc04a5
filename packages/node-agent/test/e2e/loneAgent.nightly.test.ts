/** A developer's single agent. Its lease lasts ten minutes, so a test that waited for it would time out. */
// oxlint-disable vitest/expect-expect -- `eventually` fails unless the agent leads.
import { writeFile } from "node:fs/promises"
import { dirname, join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { pathToFileURL } from "node:url"

import { assert, it } from "vitest"

import { LeaderReport } from "../../src/runtime/election/responses.ts"
import { configFile, eventually, freePorts, startAgentFrom, startProcess } from "./AgentProcess.ts"
import { program } from "./program.ts"

const configure = async (more = "", lease = "10m") => {
  const file = await configFile("")
  await writeFile(
    file,
    `cluster: dev
node: { id: a, stateFolder: "${dirname(file)}" }
peer: { listen: "127.0.0.1:0" }
election: { lease: ${lease} }
api: { ops: "127.0.0.1:0" }
${more}`
  )
  return file
}

const leads = (agent, above = 0) =>
  eventually(
    () => agent.read(LeaderReport, "/leader"),
    ({ leader, term }) => leader === "a" && term > above
  )

/** How long the agent's own log says that its drain took, in ms. */
const drainMillis = async (agent) => {
  agent.child.kill("SIGTERM")
  const lines = (await agent.ended).stderr.split("\n").filter((line) => /"drain\.(began|done)"/.test(line))
  const [began, done] = lines.map((line) => new Date(JSON.parse(line).time).getTime())
  return done - began
}

it("leads at once at its first start, after a stop, and after kill -9", async () => {
  const file = await configure()
  let term = 0
  for (const signal of ["SIGTERM", "SIGKILL", "SIGKILL", "SIGTERM"]) {
    const agent = await startAgentFrom(file)
    term = (await leads(agent, term)).term
    agent.child.kill(signal)
    await agent.ended
  }
})

it("leads again after a debugger has paused it for many leases", async () => {
  const agent = await startAgentFrom(await configure("", "2s"))
  const { term } = await leads(agent)
  agent.child.kill("SIGSTOP")
  await sleep(20_000)
  agent.child.kill("SIGCONT")
  await leads(agent, term)
})

it("stops without the default readinessDelay", async () => {
  assert.isBelow(await drainMillis(await startAgentFrom(await configure())), 4900)
})

it.for(["that is set", "beside a peer"])("keeps a readinessDelay %s", async (which) => {
  const [port] = await freePorts(1)
  const peer = `membership: { peers: [{ id: b, address: "http://127.0.0.1:${port}" }] }`
  const file = await configure(which === "that is set" ? "drain: { readinessDelay: 5s }" : peer)
  assert.isAtLeast(await drainMillis(await startAgentFrom(file)), 4900)
})

it("leads at once after each save under node --watch", async () => {
  const file = await configure()
  const script = join(dirname(file), "agent.mjs")
  const source = `await import(${JSON.stringify(pathToFileURL(program).href)})\n`
  await writeFile(script, source)
  const watching = startProcess([process.execPath, "--watch", script, "agent", "-c", file], {})
  try {
    for (let saves = 0; saves < 3; saves++) {
      await eventually(
        async () => watching.stderr(),
        (log) => log.split("this node leads").length > saves + 1
      )
      if (saves < 2) await writeFile(script, source)
    }
  } finally {
    // SIGKILL would leave the watched process running.
    watching.child.kill("SIGTERM")
    await watching.ended
  }
})
