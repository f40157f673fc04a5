/** The single executable in a root without Node, beside real engines. */
import { once } from "node:events"
import * as fs from "node:fs"
import { createServer } from "node:https"
import type { AddressInfo } from "node:net"
import { basename, join } from "node:path"

import {
  requireCapability,
  requireEngine,
  selfSigned,
  startEtcdCluster,
  startPostgres,
  startValkeyCluster
} from "@coterie/tools-engines"
import { assert, beforeAll, describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"

import { nodeCommand } from "../../../src/cli/process/nodeCommand.ts"
import { agentConfig, eventually, type Running } from "../AgentProcess.ts"
import { type BareRoot, librariesOf, makeBareRoot } from "./bareRoot.ts"

const suite = "the single executable"
const canRun = [
  requireCapability("network-namespaces", suite),
  ...(["etcd", "postgres", "valkey"] as const).map((engine) => requireEngine(engine, suite))
].every(({ available }) => available)

let root: BareRoot

/** With a temporary folder, short commands cache their compiled code. */
const writable = { TMPDIR: "/data" }

const coterie = async (words: ReadonlyArray<string>, environment: Readonly<Record<string, string>> = {}) => {
  const { code, stderr, stdout } = await root.start(["coterie", ...words], environment).ended
  return `${code} ${stdout}${stderr}`
}

const shows = (read: () => string, pattern: RegExp) =>
  eventually(
    async () => read(),
    (text) => pattern.test(text)
  )

const startAgent = async (id: string, settings = "") => {
  fs.writeFileSync(root.outside(`/data/${id}.yaml`), agentConfig(id, settings), { mode: 0o600 })
  const agent = root.start(["coterie", "agent", "-c", `/data/${id}.yaml`])
  const address = /"api":"(.*?)"/
  await shows(agent.stderr, /this node leads/)
  const [, url = ""] = address.exec(await shows(agent.stderr, address)) ?? []
  return { ...agent, url }
}

const childrenOf = ({ child: { pid } }: Running) =>
  fs.readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim().split(" ")

describe.skipIf(!canRun)("the single executable, in a read-only root without Node", () => {
  beforeAll(async () => {
    root = await makeBareRoot()
  }, 240_000)

  it("needs only the libraries that the manual names", () => {
    assert.deepStrictEqual(fs.readdirSync(root.outside("/bin")), ["coterie", "sh", "sleep"])
    for (const library of librariesOf(root.outside("/bin/coterie")))
      assert.match(basename(library), /^(ld-linux.*|lib(atomic|c|dl|m|pthread|gcc_s|stdc\+\+))\.so/)
  })

  it.live("checks an etcd, writes its agents' files, and restarts its members", () =>
    Effect.gen(function* () {
      const { nodes } = yield* startEtcdCluster()
      const [{ url }] = nodes
      yield* Effect.promise(async () => {
        for (const environment of [{}, writable])
          assert.match(await coterie(["check", url], environment), /^0 etcd at /)
        assert.match(await coterie(["init", url, "--folder", "/data/etcd"], writable), /^0 /)

        const command = "echo >/data/restart-$0; while [ ! -e /data/restarted-$0 ]; do sleep 0.1; done"
        const restart = coterie(["restart", "--engine", url, "--", "sh", "-c", command, "{node}"], writable)
        const restarts = nodes.map(async ({ id, restart: restartNode }) => {
          await eventually(async () => fs.existsSync(root.outside(`/data/restart-${id}`)), Boolean)
          await Effect.runPromise(restartNode)
          fs.writeFileSync(root.outside(`/data/restarted-${id}`), "")
        })
        await Promise.all([...restarts, restart.then((output) => assert.match(output, /^0 /))])
      })
    })
  )

  it("gives the command of lead its arguments, environment and signals, and ignores NODE_OPTIONS itself", async () => {
    fs.symlinkSync("coterie", root.outside("/bin/other-name"))
    const script = `trap "echo signalled; exit 3" USR1; echo "$NODE_OPTIONS $*"; coterie --version; while :; do sleep 0.1; done`
    const flags = ["--node-options=--inspect", "--env-file=/missing", "--version"]
    const lead = root.start(
      ["other-name", "lead", "--store", "sqlite:/data/a.db", "--", "sh", "-c", script, "sh", ...flags],
      { NODE_OPTIONS: "--require=/missing.js" }
    )
    await shows(() => lead.stdout() + lead.stderr(), /coterie v\d/)
    lead.child.kill("SIGUSR1")
    await shows(lead.stdout, /signalled/)
    const { code, stderr, stdout } = await lead.ended
    assert.strictEqual(code, 3, stderr)
    assert.include(stdout, `--require=/missing.js ${flags.join(" ")}\n`)
    assert.notInclude(stderr, "Debugger")
  })

  it.live("starts its own watchdog after an upgrade has replaced the file, and the watchdog kills", () =>
    Effect.flatMap(startPostgres(), ({ url }) =>
      Effect.promise(async () => {
        fs.linkSync(root.outside("/bin/coterie"), root.outside("/bin/upgraded"))
        const stubborn = ["sh", "-c", 'trap "" TERM; echo $$; exec sleep 100']
        const words = ["upgraded", "lead", "--store", url, "--lease", "4s", "--hand-over", "1s", "--", ...stubborn]
        const first = root.start(words)
        await shows(first.stdout, /\d/)
        const second = root.start(words)
        await shows(() => fs.readlinkSync(`/proc/${second.child.pid}/exe`), /upgraded/)
        fs.writeFileSync(root.outside("/bin/new"), "#!/bin/sh\nexit 1\n", { mode: 0o755 })
        fs.renameSync(root.outside("/bin/new"), root.outside("/bin/upgraded"))

        first.child.kill("SIGSTOP")
        await shows(second.stdout, /\d/)
        assert.isFalse(fs.existsSync(`/proc/${first.stdout().trim()}`), "both commands run")
        second.child.kill("SIGKILL")
        await eventually(async () => !fs.existsSync(`/proc/${second.stdout().trim()}`), Boolean)
      })
    )
  )

  it("runs the demo", async () => {
    assert.match(await coterie(["dev", "--once", "--json", "--deadline-seconds", "100"], writable), /^0 .*"ok": ?true/s)
  })

  it.live("runs an agent whose page and SQL answer, and which plans in a thread", () =>
    Effect.flatMap(
      startValkeyCluster({ extraConfiguration: () => "cluster-slot-stats-enabled yes" }),
      ({ primaries: [server] }) =>
        Effect.promise(async () => {
          const backend = `backend: { kind: valkey, url: "valkey://127.0.0.1:${server.ports["client"]}" }`
          const agent = await startAgent("n1", `${backend}\nrebalancer: { mode: advise, interval: 1s }`)
          agent.child.kill("SIGUSR1")
          assert.include(await (await fetch(`${agent.url}/ui`)).text(), "<title>Coterie")

          const plan = coterie(["rebalance", "--endpoint", agent.url])
          const query = "SELECT 'found ' || count(*) FROM slots"
          const sql = root.start(["coterie", "sql", "--endpoint", agent.url, "--timeout", "100s", "-c", query])
          const engines = () => childrenOf(sql).map((pid) => fs.readFileSync(`/proc/${pid}/cmdline`, "utf8"))
          await shows(() => engines().join(), /^coterie engineProcess.js .*--permission/)
          const { stderr, stdout } = await sql.ended
          assert.include(stdout, "found 16384", stderr)

          const tasks = `/proc/${agent.child.pid}/task`
          const threads = () => fs.readdirSync(tasks).map((id) => fs.readFileSync(join(tasks, id, "comm"), "utf8"))
          assert.match(await plan, /^0 /)
          await shows(() => threads().join(""), /^WorkerThread$/m)
          assert.notMatch(agent.stderr(), /without a thread|Debugger/)
        })
    )
  )

  it("runs SQL from a folder that has been removed", async () => {
    const { url } = await startAgent("n3")
    const script = `cd /data/gone; echo entered; while [ -e /data/gone ]; do sleep 0.1; done; exec coterie sql -c "SELECT 6 * 7"`
    fs.mkdirSync(root.outside("/data/gone"))
    const sql = root.start(["sh", "-c", script], { COTERIE_ENDPOINT: url })
    await shows(sql.stdout, /entered/)
    fs.rmdirSync(root.outside("/data/gone"))
    const { stderr, stdout } = await sql.ended
    assert.include(stdout, "42", stderr)
  })

  it("applies Node's permissions to a script that it starts, as the SQL engine needs", async () => {
    fs.writeFileSync(root.outside("/data/private.yaml"), agentConfig("n1"), { mode: 0o600 })
    const check = async (flag: string) => {
      const { args } = nodeCommand(
        "/proc/self/exe/bin.js",
        ["config", "check", "-c", "/data/private.yaml"],
        ["--permission", flag]
      )
      return (await root.start(["coterie", ...args]).ended).code
    }
    assert.deepStrictEqual([await check("--allow-fs-read=/data"), await check("--allow-fs-read=/bin")], [0, 9])
  })

  it.live("trusts the system's authorities with NODE_USE_SYSTEM_CA", () =>
    Effect.flatMap(selfSigned, ({ certificate, key }) =>
      Effect.promise(async () => {
        let requests = 0
        await using server = createServer({ cert: certificate, key }, (_, response) => {
          requests += 1
          response.writeHead(404).end()
        })
        await once(server.listen(0, "127.0.0.1"), "listening")
        fs.mkdirSync(root.outside("/etc/ssl/certs"), { recursive: true })
        fs.writeFileSync(root.outside("/etc/ssl/certs/company.pem"), certificate)
        const status = ["status", "--endpoint", `https://127.0.0.1:${(server.address() as AddressInfo).port}`]
        await coterie(status)
        assert.strictEqual(requests, 0)
        await coterie(status, { NODE_USE_SYSTEM_CA: "1" })
        assert.isAbove(requests, 0)
      })
    )
  )

  it("loads the code of every command", { timeout: 400_000 }, async () => {
    const { url } = await startAgent("n2")
    const reference = fs.readFileSync(join(import.meta.dirname, "../../../../../docs/reference/commands.md"), "utf8")
    const usages = [...reference.matchAll(/^`coterie ([a-z -]+?) ([A-Z[].*?)`/gm)]
    assert.isAbove(usages.length, 50)
    const runAbove = new Set(["agent", "check", "dev", "init", "lead", "sql"])
    const flags: Readonly<Record<string, string>> = {
      "cert ca": "--folder /data/pki",
      "cert client": "--folder /data/pki",
      "config check": "-c /data/n2.yaml",
      "config show": "-c /data/n2.yaml",
      "group set": "--replicas 3",
      jobs: "--store sqlite:/data/jobs.db",
      join: "--folder /data/joined",
      replace: "--with 2",
      restart: "--dry-run -- true {node}",
      "token create": "--role viewer"
    }
    for (const [, name = "", parameters = ""] of usages) {
      if (runAbove.has(name)) continue
      const required =
        parameters
          .replaceAll(/\[.*?\]|--.*|COMMAND/g, "")
          .match(/[A-Z-]+/g)
          ?.map((parameter) => ({ "KEY-ID": "0123abcd", SHELL: "bash" })[parameter] ?? "1") ?? []
      const words = [...name.split(" "), ...required, ...(flags[name]?.split(" ") ?? [])]
      const output = await coterie(words, { ...writable, COTERIE_ENDPOINT: url })
      // A defect has a stack trace, and a wrong command line ends before the command's code is loaded.
      expect.soft(output, words.join(" ")).not.toMatch(/^\s+at |^coterie: see .* --help|^null/m)
    }
  })
})
