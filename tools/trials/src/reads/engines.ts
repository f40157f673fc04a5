/** rqlite and etcd as the trial uses them: one value that only rises, so that a read shows which writes it missed. */
import { randomBytes } from "node:crypto"
import { Agent, request } from "node:http"

import {
  type EngineNode,
  type EngineStartError,
  httpAnswer,
  startEtcdCluster,
  startRqliteCluster
} from "@coterie/tools-engines"
import type { Wan } from "@coterie/tools-wan"
import type { Effect, Scope } from "effect"

import { placements } from "../placement/placements.ts"

/** How to read, in the words of both engines. */
export interface ReadWords {
  readonly level: string
  readonly serializable: boolean
}

/** An engine in the trial. */
export interface ReadsEngine {
  readonly name: "rqlite" | "etcd"
  readonly start: (
    wan: Wan
  ) => Effect.Effect<{ readonly nodes: ReadonlyArray<EngineNode> }, EngineStartError, Scope.Scope>
  /** Whether the node leads. If not, all nodes are asked to hand leadership to it; only the leader can. */
  readonly lead: (node: EngineNode, nodes: ReadonlyArray<EngineNode>) => Promise<boolean>
  /** Raises the value, and answers the new one once it is acknowledged. */
  readonly write: (url: string) => Promise<number>
  /** Writes 300 kB elsewhere. */
  readonly writeLarge: (url: string) => Promise<unknown>
  /** Starts one write that keeps each node busy for 6 s. etcd has none. */
  readonly writeLong?: (url: string) => Promise<unknown>
  readonly read: (url: string, words: ReadWords) => Promise<number>
  /** The engine's own bounded reads, by name. */
  readonly ownBounds: Readonly<Record<string, ReadWords>>
  /** What docs/developers/reads.md has programs send to HAProxy. */
  readonly behindProxy: ReadWords
}

/** The plain local read. */
export const local: ReadWords = { level: "none", serializable: true }
/** The engine's own linearizable read. */
export const linearizable: ReadWords = { level: "linearizable", serializable: false }

const agent = new Agent({ keepAlive: true })

/** Longer than any read that the network allows, and short enough to keep asking during a fault. */
const timeoutMillis = 1500

/** Node's own client, as `fetch` would take most of the time that is measured. */
const post = (url: string, body: unknown): Promise<string> =>
  new Promise((resolve, reject) => {
    const headers = { "content-type": "application/json" }
    const sent = request(url, { method: "POST", agent, headers, timeout: timeoutMillis }, (response) => {
      let text = ""
      response.on("data", (chunk: Buffer) => (text += chunk.toString()))
      response.on("error", reject)
      response.on("end", () => (response.statusCode === 200 ? resolve(text) : reject(new Error(text))))
    })
    sent.on("timeout", () => sent.destroy(new Error("timed out")))
    sent.on("error", reject).end(JSON.stringify(body))
  })

const large = () => randomBytes(300_000).toString("base64")

const execute = async (url: string, ...statements: ReadonlyArray<unknown>) => {
  const text = await post(`${url}/db/execute`, statements)
  if (text.includes('"error"')) throw new Error(text)
}

let count = 0
const strictFreshness = { ...local, level: "none&freshness=2s&freshness_strict" }

const rqlite: ReadsEngine = {
  name: "rqlite",
  start: (wan) =>
    startRqliteCluster({
      placements: placements(wan),
      raftTimeout: "2 seconds",
      raftElectionTimeout: "2 seconds",
      raftLeaderLease: "1500 millis",
      startTimeoutMillis: 120_000
    }),
  lead: async ({ id, url }, nodes) => {
    const leads = (await httpAnswer(`${url}/status?key=store.raft.state`)).body.includes("Leader")
    if (!leads) await Promise.any(nodes.map((node) => post(`${node.url}/leader?wait`, { id })))
    return leads
  },
  write: async (url) => {
    const value = (count += 1)
    // A write that timed out may still arrive after the next one.
    const raise = "INSERT INTO t VALUES (1, ?) ON CONFLICT (k) DO UPDATE SET v = max(v, excluded.v)"
    await execute(url, "CREATE TABLE IF NOT EXISTS t (k PRIMARY KEY, v)", [raise, value])
    return value
  },
  writeLarge: (url) => execute(url, "CREATE TABLE IF NOT EXISTS large (v)", ["INSERT INTO large VALUES (?)", large()]),
  writeLong: (url) =>
    post(`${url}/db/execute?db_timeout=6s`, [
      "INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x FROM c) SELECT 2, max(x) FROM c"
    ]).catch(() => undefined),
  read: async (url, { level }) => {
    const text = await post(`${url}/db/query?level=${level}`, ["SELECT v FROM t"])
    // An empty database is an answer too, and the oldest of all.
    if (text.includes("no such table")) return 0
    if (text.includes('"error"')) throw new Error(text)
    const { results } = JSON.parse(text) as { results: Array<{ values?: Array<Array<number>> }> }
    return results[0]?.values?.[0]?.[0] ?? 0
  },
  ownBounds: { "freshness=2s": { ...local, level: "none&freshness=2s" }, freshness_strict: strictFreshness },
  behindProxy: strictFreshness
}

const key = btoa("trial")

const etcd: ReadsEngine = {
  name: "etcd",
  start: (wan) =>
    startEtcdCluster({
      placements: placements(wan),
      heartbeatInterval: "200 millis",
      electionTimeout: "2 seconds",
      extraArguments: ["--pre-vote"],
      startTimeoutMillis: 120_000
    }),
  lead: async ({ url }, nodes) => {
    const status = await post(`${url}/v3/maintenance/status`, {})
    const { header, leader } = JSON.parse(status) as { header: { member_id: string }; leader?: string }
    if (leader === header.member_id) return true
    const wish = { targetID: header.member_id }
    await Promise.any(nodes.map((node) => post(`${node.url}/v3/maintenance/transfer-leadership`, wish)))
    return false
  },
  write: async (url) => {
    const { header } = JSON.parse(await post(`${url}/v3/kv/put`, { key, value: key })) as {
      header: { revision: string }
    }
    return Number(header.revision)
  },
  writeLarge: (url) => post(`${url}/v3/kv/put`, { key: btoa("large"), value: large() }),
  read: async (url, { serializable }) => {
    const { kvs } = JSON.parse(await post(`${url}/v3/kv/range`, { key, serializable })) as {
      kvs?: Array<{ mod_revision: string }>
    }
    return Number(kvs?.[0]?.mod_revision ?? 0)
  },
  ownBounds: {},
  behindProxy: local
}

/** The engines that have bounded reads. */
export const readsEngines: ReadonlyArray<ReadsEngine> = [rqlite, etcd]
