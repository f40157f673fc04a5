/** Three agents run the files of `init --platform` with TLS, and have the group acme. */
import { execFileSync } from "node:child_process"
import { globSync, readFileSync, readlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"

import { freePorts, locate, selfSignedFor } from "@coterie/tools-engines"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { parseDocument } from "yaml"

import { configFile, eventually, run, type RunningAgent, startAgentFrom } from "./AgentProcess.ts"
import { lifetimeNow } from "./lifetime.ts"

export const hosts = { n1: "127.0.0.2", n2: "127.0.0.3", n3: "127.0.0.4" }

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
    if (line !== "status") assert.strictEqual(ended.code, code, `coterie ${line}\n${ended.stderr}${ended.stdout}`)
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
  /** Gives every node these flags, besides those of `init`. */
  const setFlag = async (...added: Array<string>) => {
    for (const [index, [id, host]] of Object.entries(hosts).entries()) {
      edit(id, (file) => added.forEach((flag, place) => file.setIn([...flags, flagCount + place], flag)))
      await coterie(`reload --endpoint https://${host}:${port + 10 * index}`)
    }
  }
  const running = (flag: string) =>
    Object.values(processes()).filter((pid) => readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(flag))
  const etcdctl = (line: string, input = "") =>
    execFileSync(
      locate("etcdctl"),
      [`--cacert=${certificate}`, `--cert=${certificate}`, `--key=${key}`, ...line.split(" ")],
      { stdio: "pipe", input }
    )
  return { begin, etcdctl, coterie, fileOf, folder, processes, running, says, setFlag }
}

export const onPlatform = (engine: "etcd" | "rqlite", test) =>
  Effect.flatMap(selfSignedFor(["127.0.0.1", ...Object.values(hosts), "127.0.0.5"]), ({ files }) =>
    Effect.promise(async () => test(await startPlatform(engine, files)))
  )
