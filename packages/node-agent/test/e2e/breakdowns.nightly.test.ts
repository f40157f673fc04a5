/** The daemon when its log or one of its loops fails. */
import { assert, describe, it } from "@effect/vitest"

import { agentConfig, configFile, eventually, freePorts, type RunningAgent, start, startAgent } from "./AgentProcess.ts"

const quick = "drain: { readinessDelay: 0s }"

/** Each change logs an audit line, and a line that says that the drain began or ended. */
const changeOften = async (url: string, times: number) => {
  for (let index = 0; index < times; index++) {
    const { status } = await fetch(`${url}/health/drain`, {
      method: index % 2 === 0 ? "POST" : "DELETE",
      headers: { "coterie-reason": "x".repeat(200) },
      body: JSON.stringify({ padding: "x".repeat(8000) }),
      signal: AbortSignal.timeout(20_000)
    })
    assert.isBelow(status, 300)
  }
}

const droppedLines = async (url: string, kind: string) => {
  const metrics = await (await fetch(`${url}/metrics`)).text()
  return Number(new RegExp(`^coterie_log_dropped_lines_total{kind="${kind}"} (\\d+)`, "m").exec(metrics)?.[1])
}

const exitAfterSigterm = ({ child }: Pick<RunningAgent, "child">) =>
  new Promise((resolve) => {
    child.once("exit", resolve).kill("SIGTERM")
  })

describe("an agent whose log", () => {
  it("is not read goes on answering, and later says how many lines it lost", async () => {
    const agent = await startAgent(agentConfig("n1", quick))
    agent.child.stderr?.pause()
    await changeOften(agent.url, 250)
    assert.isAbove(await droppedLines(agent.url, "other"), 0)
    agent.child.stderr?.resume()
    await eventually(
      async () => agent.stderr(),
      (log) => log.includes('"event":"log.dropped"')
    )
    for (const line of agent.stderr().split("\n").slice(0, -1)) JSON.parse(line)
  })

  it("is not read still stops", async () => {
    const agent = await startAgent(agentConfig("n1", quick))
    agent.child.stderr?.pause()
    await changeOften(agent.url, 100)
    assert.strictEqual(await exitAfterSigterm(agent), 0)
    agent.child.stderr?.resume()
  })

  it("has lost its reader counts the lines, stays live, and stops", async () => {
    const agent = await startAgent(agentConfig("n1", quick))
    agent.child.stderr?.destroy()
    await changeOften(agent.url, 2)
    await eventually(
      () => droppedLines(agent.url, "other"),
      (count) => count >= 2
    )
    assert.deepStrictEqual([await agent.status("/health/live"), await exitAfterSigterm(agent)], [200, 0])
  })

  it.runIf(process.platform === "linux")("is on a full disk starts, leads, and keeps its audit lines", async () => {
    const [port] = await freePorts(1)
    const url = `http://127.0.0.1:${port}`
    const file = await configFile(agentConfig("n1", quick).replace("127.0.0.1:0", `127.0.0.1:${port}`))
    const agent = start(["agent", "-c", file], {}, undefined, ["sh", "-c", 'exec "$@" 2>/dev/full', "sh"])
    await eventually(
      () => fetch(`${url}/leader`),
      ({ ok }) => ok
    )
    await changeOften(url, 2)
    assert.isAbove(await droppedLines(url, "other"), 0)
    assert.deepStrictEqual([await droppedLines(url, "audit"), await exitAfterSigterm(agent)], [0, 0])
  })
})

it("an agent ends with the cause when one of its loops dies", async () => {
  // The watch of the store groups its readings in each round.
  const fault = `process.on("SIGUSR2", () => { Map.groupBy = () => { throw new Error("injected") } })`
  const agent = await startAgent(agentConfig("n1"), {
    NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(fault)}`
  })
  agent.child.kill("SIGUSR2")
  const { code, stderr } = await agent.ended
  assert.strictEqual(code, 1)
  assert.match(stderr, /"event":"loop\.died".*"message":"injected"/)
  assert.match(stderr, /^coterie: the agent is stopping and must be restarted: a loop died: Error: injected$/m)
})
