import { exec } from "node:child_process"
import { promisify } from "node:util"

import { assert, describe, it } from "@effect/vitest"

import type { DemoReport } from "../../src/dev/core/demoReport.ts"
import type { StatusReport } from "../builtIn.ts"
import { eventually } from "../e2e/AgentProcess.ts"
import { answers, DevProcess, until } from "./DevProcess.ts"

/** Whether all APIs of the demo are gone within a moment. */
const nodesEnd = async (urls: ReadonlyArray<string>): Promise<boolean> => {
  const areUnreachable = async () => !(await Promise.all(urls.map(answers))).includes(true)
  await until(areUnreachable, 5000, () => `nodes still listen at ${urls.join(", ")}`)
  return urls.length >= 5
}

/** What the agent of a well placed leader says, at first perhaps with noise in what it measured. */
const staysWhereItIs =
  /^([a-d]\w+): stay: (?:no other voter is better|\w+ would save [\d.]+ ms; a move needs at least [\d.]+ ms)$/

describe("coterie dev --once", () => {
  it("moves the leader away from the far node, once, and writes no longer go there", async () => {
    await using dev = new DevProcess("--once", "--json")
    assert.strictEqual(await dev.exitCode(), 0, dev.stderr.join("\n"))
    const report = JSON.parse(dev.stdout.join("\n")) as DemoReport
    const { after, before, transfers } = report
    assert.isTrue(report.ok)
    assert.strictEqual(before.leader, "echo")
    assert.notStrictEqual(after.leader, "echo")
    assert.deepStrictEqual(
      transfers.map(({ from, outcome, to }) => ({ from, outcome, to })),
      [{ from: "echo", outcome: "moved", to: after.leader ?? "" }]
    )
    // Through echo a write goes there and back twice, 256 ms each time; afterwards not even once.
    assert.isAtLeast(before.writeP50Millis ?? 0, 2 * 255)
    assert.isBelow(after.writeP50Millis ?? Infinity, 256)
    // A strong read at echo takes the round trip whoever leads; a bounded one does not.
    for (const { strongReadP50Millis } of [before, after]) assert.isAtLeast(strongReadP50Millis ?? 0, 255)
    assert.isBelow(after.boundedReadP50Millis ?? Infinity, 255)
    assert.isAtLeast(Math.min(...Object.values(before.rttRowMillis)), 255)
    assert.isBelow(Math.min(...Object.values(after.rttRowMillis)), 255)
    assert.match(report.decisions.at(-1) ?? "", staysWhereItIs)
  })

  it("that is not done in time says why and exits with 1", async () => {
    await using dev = new DevProcess("--once", "--json", "--deadline-seconds", "1")
    assert.strictEqual(await dev.exitCode(), 1)
    const report = JSON.parse(dev.stdout.join("\n")) as DemoReport
    assert.isFalse(report.ok)
    assert.isNotNull(report.reason)
    assert.include(dev.stderr.join("\n"), `the leader is not well placed after 1s: ${report.reason}`)
  })

  it("with a --latency that cannot be read says what would be right and exits with 2", async () => {
    await using dev = new DevProcess("--once", "--latency", "a-x=80ms")
    assert.strictEqual(await dev.exitCode(), 2)
    assert.include(
      dev.stderr.join("\n"),
      "--latency a-x=80ms: there is no node x; the nodes are alpha, bravo, charlie, delta, echo"
    )
    assert.deepStrictEqual(dev.stdout, [])
  })
})

describe("coterie dev, live", () => {
  it("with --membership heartbeat runs the agents on heartbeats", async () => {
    await using dev = new DevProcess("--membership", "heartbeat")
    await dev.line(/^alpha: running at/)
    const { membership } = (await (await fetch(`${dev.urls[0]}/v1/status`)).json()) as StatusReport
    assert.strictEqual(membership.mode, "heartbeat")
  })

  it("elects another leader when the leader is killed, takes the killed node back, and quits", async () => {
    await using dev = new DevProcess()
    const [, command = ""] = await dev.line(/^in a second terminal: (.* status .*)$/)
    await dev.line(/^leader: echo in term \d+$/)
    const [, leader = ""] = await dev.line(staysWhereItIs)
    const statusOf = async (index: number) =>
      (await (await fetch(`${dev.urls[index]}/v1/status`)).json()) as StatusReport
    const { cluster, membership } = await eventually(
      () => statusOf(0),
      ({ status }) => status === "ok"
    )
    assert.deepStrictEqual([cluster, membership.mode], ["dev", "swim"])
    const { stdout } = await promisify(exec)(command)
    assert.include(stdout, "embedded")
    assert.notMatch([stdout, ...dev.stdout].join("\n"), /not checked|on host|master/i)

    dev.type(`k ${leader}`)
    await dev.line(new RegExp(`^${leader}: dead$`))
    const [, next = ""] = await dev.line(/^leader: (\w+) in term \d+$/)
    assert.notStrictEqual(next, leader)
    await dev.line(staysWhereItIs)

    dev.type(`r ${leader[0]}`)
    await dev.line(new RegExp(`^${leader}: running at`))
    const membersOfE = async () => (await statusOf(4)).membership
    await eventually(membersOfE, ({ alive }) => alive === 5)

    dev.type("q")
    assert.strictEqual(await dev.exitCode(), 0)
    assert.isTrue(await nodesEnd(dev.urls))
  })

  it.for(["SIGINT", "SIGTERM", "SIGKILL"] as const)("leaves no node behind after %s", async (signal) => {
    await using dev = new DevProcess()
    await dev.line(/^leader: echo in term \d+$/)
    dev.signal(signal)
    const code = await dev.exitCode()
    if (signal !== "SIGKILL") assert.strictEqual(code, 130)
    assert.isTrue(await nodesEnd(dev.urls))
  })
})
