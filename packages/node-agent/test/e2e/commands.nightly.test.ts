import { chmod } from "node:fs/promises"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { dirname, join } from "node:path"

import { assert, describe, it, onTestFinished } from "@effect/vitest"

import { newSwimKey } from "../../src/config/sections/swimKey.ts"
import { membershipReports } from "../cli/membershipReports.ts"
import { reports } from "../cli/reports.ts"
import { agentConfig, configFile, eventually, freePorts, run, start, startAgent } from "./AgentProcess.ts"

const nowhere = ["--endpoint", "127.0.0.1:1"]

/** Arguments, the exit code, and what must be on which output. */
const calls: Readonly<Record<string, readonly [ReadonlyArray<string>, number, RegExp, RegExp]>> = {
  "help is data": [["--help"], 0, /Without an agent:\n +check [\s\S]*EXIT CODES\n  0 +Done\n/, /^$/],
  "help names defaults": [
    ["status", "--help"],
    0,
    /--endpoint HOST:PORT [^]*default\s+127\.0\.0\.1:7480\)[^]*--timeout DURATION [^]*\(default\s+10s\)/,
    /^$/
  ],
  "no command is a wish for help": [[], 0, /Without an agent:/, /^$/],
  "the version is data": [["--version"], 0, /^coterie v\d+\.\d+\.\d+\n$/, /^$/],
  "an unknown command is a usage error with a suggestion": [["membrs"], 2, /^$/, /members[\s\S]*see coterie --help/],
  "an unknown flag is a usage error": [["members", "--colour"], 2, /^$/, /--colour[\s\S]*see coterie members --help/],
  "a wrong value is a usage error": [["decisions", "--limit", "0"], 2, /^$/, /expected 1 to 1000, got 0/],
  "a duration without a unit is a usage error": [
    ["status", "--timeout", "5"],
    2,
    /^$/,
    /a duration such as 500ms, 1s or 2m/
  ],
  "an endpoint that is no URL is a usage error": [["status", "--endpoint", "nonsense"], 2, /^$/, /a URL such as/],
  "a usage error hides the password of a misplaced URL": [
    ["status", "--timeout", "redis://:s3/cret@127.0.0.1:1?sentinelPassword=s3cret"],
    2,
    /^$/,
    /^(?![^]*cret)[^]*redis:\/\/:\*\*\*@127/
  ],
  "an id of a key that is none is a usage error": [["keyring", "use", "zzz"], 2, /^$/, /8 hexadecimal digits/],
  "a key file that is missing is a usage error": [
    ["keyring", "install", "/nowhere"],
    2,
    /^$/,
    /\/nowhere cannot be read: there is no such file/
  ],
  "a key file without an end is a usage error": [
    ["keyring", "install", "/dev/null"],
    2,
    /^$/,
    /\/dev\/null is a CharacterDevice, not a regular file/
  ],
  "a new key is data": [["keyring", "generate"], 0, /^[A-Za-z0-9+/]{43}=\n$/, /^$/],
  "a new key as JSON names its shape": [
    ["keyring", "generate", "--json"],
    0,
    /^\{\s+"schema": "keyring-generate\/v1",\s+"key": "[A-Za-z0-9+/]{43}="\s+\}\n$/,
    /^$/
  ],
  "nobody there": [
    ["status", "--endpoint", "127.0.0.1:1"],
    3,
    /^$/,
    /no agent answers at http:\/\/127.0.0.1:1.*\n.*without agents, run coterie check/
  ],
  "a restart without agents names --engine": [
    ["restart", ...nowhere, "--", "true"],
    3,
    /^$/,
    /no agent answers.*\n.*add --engine/
  ],
  "ok-to-stop without agents names --engine": [["ok-to-stop", "n1", ...nowhere], 3, /^$/, /add --engine/],
  "a transfer without agents names --engine": [
    ["leader", "db", "--transfer", "n1", ...nowhere],
    3,
    /^$/,
    /add --engine/
  ],
  "leader without agents names --engine": [["leader", ...nowhere], 3, /^$/, /add --engine.*--no-agent/],
  "shards speaks of processes, not agents": [
    ["shards", ...nowhere],
    3,
    /^$/,
    /^coterie: no process answers.*the option ops/
  ],
  "entities names the option of ShardCluster": [
    ["entities", ...nowhere],
    3,
    /^$/,
    /give ShardCluster.layer the option ops/
  ],
  "a code that check does not have is a usage error": [
    ["check", "127.0.0.1:1", "--ignore", "check.oneVotr", "--ignore", "check.oneVoter"],
    2,
    /^$/,
    /the code check.oneVotr;/
  ],
  "a missing password file replaces the metrics": [
    ["check", "127.0.0.1:1", "--format", "prometheus", "--password-file", "/nowhere"],
    0,
    /^coterie_check_up\{target="127.0.0.1:1"\} 0$/m,
    /--password-file: \/nowhere/
  ],
  "a missing configuration replaces the metrics": [
    ["check", "-c", "/nowhere", "--format", "prometheus"],
    0,
    /^coterie_check_up\{target="\/nowhere"\} 0$/m,
    /no such file/
  ],
  "a wrong command line ends a watch of the metrics": [
    ["check", "127.0.0.1:1", "--format", "prometheus", "--watch", "1s", "--json"],
    2,
    /^\{"schema":"error\/v1","exitCode":2,/,
    /--format cannot be combined/
  ],
  "a configuration that is missing": [["config", "check", "-c", "/nowhere"], 9, /^$/, /no such file/]
}

/** The endpoint of something that answers every question with this report. */
const answering = async (report: object): Promise<string> => {
  const server = createServer((_, response) =>
    response.setHeader("content-type", "application/json").end(JSON.stringify(report))
  )
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

describe("coterie", () => {
  for (const [name, [args, code, stdout, stderr]] of Object.entries(calls))
    it(`${name}: exit code ${code}`, async () => {
      const ended = await run(args)
      assert.strictEqual(ended.code, code, ended.stderr)
      assert.match(ended.stdout, stdout)
      assert.match(ended.stderr, stderr)
    })

  it("--watch prints again and again, also while nobody answers", async () => {
    const [port] = await freePorts(1)
    const watching = start(["members", "--watch=100ms", "--endpoint", `127.0.0.1:${port}`])
    const count = (text: string) => watching.stdout().split(text).length - 1
    await eventually(
      async () => count("no agent answers"),
      (times) => times > 1
    )
    await startAgent(agentConfig("n1").replace("127.0.0.1:0", `127.0.0.1:${port}`))
    await eventually(
      async () => count("n1 *"),
      (times) => times > 1
    )
    watching.child.kill("SIGINT")
    assert.strictEqual((await watching.ended).code, 130)
  })

  it("config check lists every problem on a line of its own, and as JSON on the standard output", async () => {
    const file = await configFile("membership: { interval: soon }\n")
    const lines = [
      `${file}:1:1  cluster: is required`,
      `${file}:1:25  membership.interval: expected a duration such as 500ms, 1s or 2m, got "soon"`
    ]
    const people = await run(["config", "check", "-c", file])
    assert.deepStrictEqual(
      [people.code, people.stdout, people.stderr],
      [9, "", lines.map((line) => `coterie: ${line}\n`).join("")]
    )
    const script = await run(["config", "check", "-c", file, "--json"])
    assert.strictEqual(script.code, 9)
    assert.deepStrictEqual(JSON.parse(script.stdout), {
      schema: "config-check/v1",
      ok: false,
      problems: lines
    })
  })

  it("config check says that a node has no vote, which may not be meant", async () => {
    const file = await configFile(
      "cluster: prod\nnode: { id: n4 }\nmembership: { plaintext: true, seeds: ['127.0.0.1:1'], peers: [{ id: n1 }] }\n"
    )
    const people = await run(["config", "check", "-c", file])
    assert.strictEqual(people.code, 0)
    assert.match(people.stderr, /the configuration is valid\n(coterie: )?n4 has no vote/)
    const script = await run(["config", "check", "-c", file, "--json"])
    assert.match(script.stdout, /"ok": ?true/)
    assert.match(script.stdout, /"notices": ?\[\s*"n4 has no vote .* membership\.peers/)
  })

  it("config show prints values with their origin, and no secret", async () => {
    const file = await configFile(
      "cluster: prod\nbackend: { kind: rqlite, url: 'http://127.0.0.1:4001', username: u, password: hunter2 }\n"
    )
    const { code, stdout } = await run(["config", "show", "-c", file], { COTERIE_DRAIN__DEADLINE: "1m" })
    assert.strictEqual(code, 0)
    assert.match(stdout, /^backend\.password +\*\*\* +\S+:2:\d+$/m)
    assert.match(stdout, /^drain\.deadline +1m +COTERIE_DRAIN__DEADLINE$/m)
    assert.notInclude(stdout, "hunter2")
  })

  it("asks the agent that COTERIE_ENDPOINT names, and follows its decisions until it is interrupted", async () => {
    const [engine] = await freePorts(1)
    const agent = await startAgent(
      agentConfig("n1", `locality: { interval: 100ms }\nbackend: { kind: rqlite, url: "http://127.0.0.1:${engine}" }\n`)
    )
    const environment = { COTERIE_ENDPOINT: agent.url }
    await eventually(
      () => agent.status("/leader"),
      (status) => status === 200
    )
    for (const command of ["status", "members", "leader", "groups", "decisions"]) {
      const { code, stdout } = await run([command, "--json"], environment)
      assert.strictEqual(code, 0, command)
      assert.strictEqual((JSON.parse(stdout) as { schema: string }).schema, `${command}/v1`)
    }
    const missing = await run(["leader", "nosuch"], environment)
    assert.strictEqual(missing.code, 1)
    assert.include(missing.stderr, "no such group")
    for (const command of ["undrain", "history"])
      assert.match((await run([command, "nosuch"], environment)).stderr, /not a member|no such group/)
    const stranger = await run(["members", "force-leave", "nx"], environment)
    assert.strictEqual(stranger.code, 5, stranger.stderr)
    const events = await run(["events", "--json"], environment)
    for (const line of events.stdout.trim().split("\n")) assert.include(JSON.parse(line), { schema: "event/v1" })
    const following = start(["decisions", "-f", "--json"], environment)
    await eventually(
      async () => following.stdout().trim().split("\n").length,
      (lines) => lines >= 3
    )
    for (const line of following.stdout().trim().split("\n")) {
      assert.property(JSON.parse(line), "action")
      assert.include(JSON.parse(line), { schema: "decision/v1" })
    }
    following.child.kill("SIGINT")
    assert.strictEqual((await following.ended).code, 130)
  })

  it("says when something else answers at the endpoint", async () => {
    const server = createServer((_, response) => response.end("<html>"))
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
    onTestFinished(() => void server.close())
    const { port } = server.address() as AddressInfo
    for (const command of ["status", "decisions"]) {
      const { code, stderr } = await run([command, "--endpoint", `http://127.0.0.1:${port}`])
      assert.strictEqual(code, 3)
      assert.include(stderr, "is it a Coterie agent?")
    }
  })

  it("prints that nobody leads and ends with 3", async () => {
    const { code, stderr, stdout } = await run(["leader", "--endpoint", await answering(reports.nobody)])
    assert.strictEqual(code, 3)
    assert.match(stdout, /^leader +none$/m)
    assert.strictEqual(stderr, "coterie: the agents have no leader; coterie why leader says why\n")
  })

  it("prints who did not change its keys and ends with 6", async () => {
    const endpoint = await answering(membershipReports["keyring-change"])
    const keyFile = await configFile(`${newSwimKey()}\n`)
    const { code, stderr, stdout } = await run(["keyring", "install", keyFile, "--endpoint", endpoint])
    assert.strictEqual(code, 6)
    assert.match(stdout, /^n1 +installed .*\nn2 +no /m)
    assert.include(stderr, "1 of 3 members did not apply the change: n2 the key ring holds 16 keys already")
  })

  it("ends at once, and without failing, when its reader has seen enough", async () => {
    const reading = start(["--help"])
    reading.child.stdout?.destroy()
    assert.strictEqual((await reading.ended).code, 0)
  })

  it.skipIf(process.platform !== "linux").each([
    ["nothing", 'exec "$@" >/dev/full'],
    ["only the start of its output", 'ulimit -f 1; exec "$@" >"$0"']
  ])("fails, and says why, when the disk takes %s", async (_, script) => {
    const within = ["sh", "-c", script, await configFile("")]
    const { code, stderr } = await start(["config", "schema"], {}, undefined, within).ended
    assert.strictEqual(code, 1)
    assert.match(stderr, /^coterie: the output is incomplete: (ENOSPC|EFBIG)/)
  })

  it("caches compiled code only for short commands, and only where no other user can write", async () => {
    const TMPDIR = dirname(await configFile(""))
    const readsCache = async (...words: ReadonlyArray<string>) => {
      const { stderr } = await run(words, {
        NODE_DEBUG_NATIVE: "COMPILE_CACHE",
        NODE_COMPILE_CACHE: "",
        TMPDIR
      })
      return stderr.includes("reading cache")
    }
    assert.isTrue(await readsCache("sql", "--help"))
    assert.isFalse(await readsCache("agent", "--help"))
    await chmod(join(TMPDIR, `coterie-compile-cache-${process.geteuid?.()}`), 0o777)
    assert.isFalse(await readsCache("sql", "--help"))
  })

  it("ends a stream of decisions when the agent is told to stop", async () => {
    const [engine] = await freePorts(1)
    const agent = await startAgent(
      agentConfig(
        "n1",
        `locality: { interval: 100ms }\ndrain: { readinessDelay: 0s }\nbackend: { kind: rqlite, url: "http://127.0.0.1:${engine}" }\n`
      )
    )
    const following = start(["decisions", "-f"], { COTERIE_ENDPOINT: agent.url })
    await eventually(
      async () => following.stdout(),
      (text) => text.includes("stay: status failed")
    )
    agent.child.kill("SIGTERM")
    assert.strictEqual((await agent.ended).code, 0)
    assert.strictEqual((await following.ended).code, 0, following.stderr())
  })

  it("ends at once at a second signal that comes later", async () => {
    const agent = await startAgent(agentConfig("n1", "drain: { readinessDelay: 1m, deadline: 2m }\n"))
    agent.child.kill("SIGTERM")
    await eventually(
      () => agent.status("/health/ready"),
      (status) => status === 503
    )
    const again = setInterval(() => agent.child.kill("SIGTERM"), 200)
    assert.strictEqual((await agent.ended.finally(() => clearInterval(again))).code, 130)
  })
})
