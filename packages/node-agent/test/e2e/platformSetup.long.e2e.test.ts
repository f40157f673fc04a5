import { execFileSync } from "node:child_process"
/** The files of `init --platform` run real replicas with TLS, and `restart` rolls a changed profile over them. */
import { globSync, readFileSync, readlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { freePorts, locate, requireEngine, selfSignedFor } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { parseDocument } from "yaml"

import { configFile, eventually, run, type RunningAgent, startAgentFrom } from "./AgentProcess.ts"
import { lifetimeNow } from "./lifetime.ts"

const hosts = { n1: "127.0.0.2", n2: "127.0.0.3", n3: "127.0.0.4" }

const firstOfFree = async (count: number) => {
  const ports = await freePorts(count)
  return Math.max(...ports) - Math.min(...ports) === count - 1 ? Math.min(...ports) : firstOfFree(count)
}

const startPlatform = async (engine: "etcd" | "rqlite", { certificate, key }) => {
  const folder = dirname(await configFile(""))
  /** The process of each running replica, by its node. */
  const processes = (): Record<string, number> =>
    Object.fromEntries(
      globSync(`${folder}/replicas/*/*/replica.json`).flatMap((file) => {
        const { pid } = JSON.parse(readFileSync(file, "utf8")).process ?? {}
        try {
          return readlinkSync(`/proc/${pid}/cwd`).startsWith(folder) ? [[file.split("/").at(-3), pid]] : []
        } catch {
          return []
        }
      })
    )
  const agents = new Map<string, RunningAgent>()
  const end = async () => {
    for (const { child } of agents.values()) child.kill("SIGKILL")
    await Promise.all([...agents.values()].map(({ ended }) => ended))
    for (const pid of Object.values(processes())) process.kill(pid, "SIGKILL")
  }
  lifetimeNow()(end)
  const port = await firstOfFree(48)
  const coterie = async (line: string, code = 0) => {
    const ended = await run(line.split(" "), {
      COTERIE_ENDPOINT: `https://${hosts.n1}:${port}`,
      COTERIE_CA_FILE: certificate,
      ...(agents.size > 0 && { COTERIE_TOKEN_FILE: join(folder, "operator.token") })
    })
    if (line !== "status")
      assert.strictEqual(ended.code, code, `coterie ${line}\n${ended.stderr}${ended.stdout}`)
    return ended.stderr + ended.stdout
  }
  const fileOf = (id: string) => join(folder, `coterie-${id}.yaml`)
  const edit = (id: string, change) => {
    const document = parseDocument(readFileSync(fileOf(id), "utf8"))
    change(document)
    writeFileSync(fileOf(id), document.toString())
  }
  const begin = async (id: string) =>
    void agents.set(id, await startAgentFrom(fileOf(id), { STATE_DIRECTORY: join(folder, "state") }))
  const nodes = Object.entries(hosts).map(([id, host]) => `--node ${id}=${host}`)
  await coterie(
    `init --platform ${engine} ${nodes.join(" ")} --folder ${folder} --port ${port} --program ${locate(engine)} --replica-directory ${folder}/replicas --replica-ports ${port + 40}-${port + 47} --tls-ca ${certificate} --tls-cert ${certificate} --tls-key ${key}${engine === "rqlite" ? ` --auth-file ${folder}/auth.json` : ""}`
  )
  for (const id of Object.keys(hosts)) edit(id, (file) => file.setIn(["replicas", "interval"], "1s"))
  await Promise.all(Object.keys(hosts).map(begin))
  const says = (line: string, pattern: RegExp) =>
    eventually(
      () => coterie(line),
      (text) => pattern.test(text)
    )
  await says("status", /on 3 nodes/)
  await coterie("group create acme")
  const flags = ["replicas", "profiles", "default", "flags"]
  const flagCount = parseDocument(readFileSync(fileOf("n1"), "utf8")).getIn(flags).items.length
  /** Gives every node this flag, besides those of `init`. */
  const setFlag = async (flag: string) => {
    for (const [index, [id, host]] of Object.entries(hosts).entries()) {
      edit(id, (file) => file.setIn([...flags, flagCount], flag))
      await coterie(`reload --endpoint https://${host}:${port + 10 * index}`)
    }
  }
  const running = (flag: string) =>
    Object.values(processes()).filter((pid) => readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(flag))
  const etcdctl = (line: string) =>
    execFileSync(
      locate("etcdctl"),
      [`--cacert=${certificate}`, `--cert=${certificate}`, `--key=${key}`, ...line.split(" ")],
      { stdio: "pipe" }
    )
  return { begin, etcdctl, coterie, fileOf, folder, processes, running, says, setFlag }
}

const onPlatform = (engine: "etcd" | "rqlite", test) =>
  Effect.flatMap(selfSignedFor(["127.0.0.1", ...Object.values(hosts), "127.0.0.5"]), ({ files }) =>
    Effect.promise(async () => test(await startPlatform(engine, files)))
  )

it.live.skipIf(!requireEngine("etcd", "platform setup").available)(
  "a harmful profile stops after one node, and the fixed one reaches all replicas; status prints the commands for a lost account",
  () =>
    onPlatform("etcd", async ({ coterie, etcdctl, folder, processes, running, says, setFlag }) => {
      assert.include(await coterie("restart"), "nothing was restarted")
      const before = processes()
      await setFlag("--no-such-flag=1")
      await says("status", /profile of 3 replicas has changed/)
      assert.match(await coterie("restart --dry-run"), /3\. n\d\.\w+.*with the current profile/)
      assert.deepStrictEqual(processes(), before)
      assert.match(await coterie("restart", 1), /exited right after the restart|restart\(\) failed/)
      assert.lengthOf(
        Object.keys(hosts).filter((id) => processes()[id] === before[id]),
        2
      )

      await setFlag("--max-txn-ops=256")
      assert.match(await coterie("restart"), /\[3\/3\][^]*\nrestarted /)
      assert.lengthOf(running("--max-txn-ops=256"), 3)
      assert.include(await coterie("restart"), "nothing was restarted")
      await says("status", /^(?![^]*restart)/)

      const at = `--endpoints ${(await coterie("group address acme")).trim()}`
      for (const line of ["user add root:secret", "auth enable", "--user root:secret user delete coterie"])
        etcdctl(`${at} ${line}`)
      const status = await says("status", /cannot repair or move group acme/)
      const password = readFileSync(join(folder, "coterie.password"), "utf8").trim()
      for (const [, line] of status.matchAll(
        /etcdctl (--endpoints \S+ --user root user \S+ coterie(?: root)?)/g
      ))
        etcdctl(line.replace("--user root", "$&:secret").replace("add coterie", `$&:${password}`))
      await says("status", /^(?![^]*cannot repair)/)
    }),
  300_000
)

it.live.skipIf(!requireEngine("rqlite", "platform setup").available)(
  "one node's replicas restart alone, and a further machine joins",
  () =>
    onPlatform("rqlite", async ({ begin, coterie, fileOf, folder, processes, running, says, setFlag }) => {
      await setFlag("-raft-snap=4096")
      await coterie("restart n2")
      assert.deepStrictEqual(running("-raft-snap=4096"), [processes().n2])

      await coterie(`join n4 --like ${fileOf("n1")} --host 127.0.0.5 --folder ${folder}`)
      await begin("n4")
      await says("status", /1 group on 4 nodes/)
    }),
  300_000
)
