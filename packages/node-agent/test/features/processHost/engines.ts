/** The engines that the built-in host runs, and clients of them. */
import { httpAnswer, locate, requireEngine, requireVersions } from "@coterie/tools-engines"

import { until } from "./machine.ts"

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
  members: async ({ url }) => (await post(`${url}/v3/cluster/member/list`, {})).members.map(({ name }) => name),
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
    const member = (action, body) => soon(() => post(`${first.url}/v3/cluster/member/${action}`, body, access))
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
    (await post(`${url}/db/query?level=none`, ["SELECT k FROM t ORDER BY k"], access)).results[0].values.flat(),
  members: async ({ url }) => Object.keys(await (await fetch(`${url}/nodes?nonvoters`)).json()),
  backup: async ({ url }) => Buffer.from(await (await fetch(`${url}/db/backup`)).arrayBuffer()),
  join: (host, first, replica) =>
    host.start(replica, { role: "voter", command: ["rqlited", `-join=${first.peerAddress}`, "x.rqlite"] })
}

export const holds = (engine, replica, keys, access) =>
  until(`${replica.name} has ${keys}`, async () => String(await engine.keys(replica, access)) === String(keys))
