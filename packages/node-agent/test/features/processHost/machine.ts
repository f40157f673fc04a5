/** A machine with the built-in host, and clients of its engines. */
import { globSync, readFileSync, readlinkSync } from "node:fs"
import { join } from "node:path"

import { ReplicaHost } from "@coterie/rebalancer"
import {
  freePorts,
  httpAnswer,
  locate,
  pollUntil,
  requireEngine,
  requireVersions
} from "@coterie/tools-engines"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { onTestFinished } from "vitest"

import { defineFeature, makeAgent } from "../../../src/compose.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { groups } from "../../../src/features/groups/feature.ts"
import { processHost } from "../../../src/features/processHost/feature.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

/** The tests stand in for the feature `replicas`. */
export const platform = makeAgent([
  drain,
  groups,
  processHost,
  defineFeature({ name: "test", findsGroups: true })
])

export const until = (what, holds) =>
  pollUntil(async () => ((await holds()) ? undefined : what), { timeoutMillis: 60_000 })

/** Rejects unless the promise does. */
export const failureOf = (promise) =>
  promise.then(
    () => Promise.reject(new Error("it succeeded")),
    ({ message }) => message
  )

/** Opens something until the test ends. */
export const forTest = (effect) => {
  const scope = Scope.makeUnsafe()
  onTestFinished(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  return Effect.runPromise(Scope.provide(effect, scope))
}

const portRange = async (count) => {
  const ports = await freePorts(count)
  const [first, last] = [Math.min(...ports), Math.max(...ports)]
  return last - first === count - 1 ? `${first}-${last}` : portRange(count)
}

export const isAlive = (pid) => {
  try {
    return readlinkSync(`/proc/${pid}/cwd`) !== ""
  } catch {
    return false
  }
}

const groupOf = (pid) => Number(readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ")[2])

const pidIn = (file) => JSON.parse(readFileSync(file, "utf8")).process?.pid

/** `boot` ends the agent and starts the next one, with other keys if it gets any. The replicas end with the test. */
export const machine = async ({ kind, program }, given = {}) => {
  const folder: string = given.folder ?? (await forTest(temporaryFolder))
  const directory = join(folder, "replicas")
  const ports = await portRange(given.portCount ?? 12)
  const pathOf = ({ group, name }, file = "") => join(directory, `${group}@${name}`, file)
  const isOurs = (pid) => isAlive(pid) && readlinkSync(`/proc/${pid}/cwd`).startsWith(folder)
  let scope = Scope.makeUnsafe()
  const halt = () => Effect.runPromise(Scope.close(scope, Exit.void))
  onTestFinished(async () => {
    await halt()
    const pids = globSync(`${folder}/*/*/replica.json`)
      .filter((file) => readFileSync(file)[0] === 123)
      .map(pidIn)
    for (const pid of new Set(pids.filter(isOurs))) process.kill(-groupOf(pid), "SIGKILL")
    await until("the replicas' end", () => !pids.some(isOurs))
  })
  const boot = async (changes = {}) => {
    await halt()
    scope = Scope.makeUnsafe()
    const { backend, confine, flags = [], host, id = "n1", profiles } = { ...given, ...changes }
    const config = platform.configFrom({
      cluster: "test",
      node: { id, stateFolder: folder },
      api: { ops: "127.0.0.1:0" },
      membership: { mode: "static" },
      election: { strategy: "none" },
      backend: { kind, ...backend },
      replicas: {
        host: { directory, ports, address: "127.0.0.1", ...host },
        profiles: { default: { program, flags, ...(confine !== undefined && { confine }) }, ...profiles }
      }
    })
    const built = Effect.flatMap(config, (checked) => Layer.buildWithScope(platform.layer(checked), scope))
    self.host = Context.get(await Effect.runPromise(built), ReplicaHost)
  }
  const self = {
    folder,
    directory,
    ports,
    halt,
    boot,
    pathOf,
    pidOf: (replica) => pidIn(pathOf(replica, "replica.json")),
    stateOf: async ({ group, name }) =>
      (await self.host.list()).find((one) => one.group === group && one.name === name),
    found: async (name, source = { _tag: "empty" }) => {
      const replica = await self.host.prepare("acme", name, { id: `id-${name}`, profile: "default" })
      return { ...replica, warnings: await self.host.founder.found(replica, source) }
    }
  }
  await boot()
  return self
}

export const powerCut = async (node, replica) => {
  await node.halt()
  const pid = node.pidOf(replica)
  process.kill(pid, "SIGKILL")
  await until("its end", () => !isAlive(pid))
}

const post = async (url, body, access) => {
  const answer = await httpAnswer(url, { method: "POST", body: JSON.stringify(body), ...access })
  if (answer.status !== 200 || answer.body.includes('"error"')) throw new Error(`${url}: ${answer.body}`)
  return JSON.parse(answer.body)
}

/** Repeats a request while the group elects or settles. */
const soon = async (request) => {
  let result
  await until("a response", async () => (result = await request()))
  return result
}

const etcdOf = (version) => ({
  ...version,
  kind: "etcd",
  write: ({ url }, key, access) => soon(() => post(`${url}/v3/kv/put`, { key: btoa(key) }, access)),
  keys: async ({ url }, access) => {
    const all = { key: btoa("\0"), range_end: btoa("\0"), serializable: true }
    return ((await post(`${url}/v3/kv/range`, all, access)).kvs ?? []).map(({ key }) => atob(key))
  },
  members: async ({ url }) =>
    (await post(`${url}/v3/cluster/member/list`, {})).members.map(({ name }) => name),
  backup: async ({ url }) => {
    const lines = await (await fetch(`${url}/v3/maintenance/snapshot`, { method: "POST", body: "{}" })).text()
    const blobs = lines
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line).result.blob)
    return Buffer.concat(blobs.map((blob) => Buffer.from(blob, "base64")))
  },
  /** What the coordinator does to add a voter. */
  join: async (host, first, replica, access) => {
    const peerUrl = ({ peerAddress }) => `${new URL(first.url).protocol}//${peerAddress}`
    const member = (action, body) =>
      soon(() => post(`${first.url}/v3/cluster/member/${action}`, body, access))
    const added = await member("add", { peerURLs: [peerUrl(replica)], isLearner: true })
    const peers = [first, replica].map((one) => `${one.name}=${peerUrl(one)}`)
    await host.start(replica, { role: "learner", command: ["etcd", `--initial-cluster=${peers.join(",")}`] })
    await member("promote", { ID: added.member.ID })
  }
})

export const etcdVersions = requireVersions("etcd", "the built-in host").map((version) => {
  const tool = version.name.includes(" 3.4.") ? "etcdctl" : "etcdutl"
  return etcdOf({
    ...version,
    available: version.available && requireEngine(tool, "the built-in host").available
  })
})

export const etcd = etcdVersions.at(-1)

export const rqlite = {
  name: "rqlite",
  kind: "rqlite",
  available: requireEngine("rqlite", "the built-in host").available,
  program: locate("rqlite"),
  write: ({ url }, key, access) => {
    const statements = ["CREATE TABLE IF NOT EXISTS t (k PRIMARY KEY)", ["REPLACE INTO t VALUES (?)", key]]
    return soon(() => post(`${url}/db/execute`, statements, access))
  },
  keys: async ({ url }, access) =>
    (
      await post(`${url}/db/query?level=none`, ["SELECT k FROM t ORDER BY k"], access)
    ).results[0].values.flat(),
  members: async ({ url }) => Object.keys(await (await fetch(`${url}/nodes?nonvoters`)).json()),
  backup: async ({ url }) => Buffer.from(await (await fetch(`${url}/db/backup`)).arrayBuffer()),
  join: (host, first, replica) =>
    host.start(replica, { role: "voter", command: ["rqlited", `-join=${first.peerAddress}`, "x.rqlite"] })
}

export const holds = (engine, replica, keys, access) =>
  until(
    `${replica.name} has ${keys}`,
    async () => String(await engine.keys(replica, access)) === String(keys)
  )

export const backupOf = (...chunks) => ({ _tag: "backup", bytes: ReadableStream.from(chunks) })
