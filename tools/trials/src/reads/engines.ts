/** rqlite and etcd as the trial uses them: one value that only rises, so that a read shows which writes it missed. */
import { randomBytes } from "node:crypto"
import { Agent } from "node:http"

import {
  askWith,
  type EngineNode,
  type EngineStartError,
  etcdClient,
  type RaftClient,
  rqliteClient,
  startEtcdCluster,
  startRqliteCluster
} from "@coterie/tools-engines"
import type { Wan } from "@coterie/tools-wan"
import type { Effect, Scope } from "effect"

import { raiseAtRqlite } from "../harness/keepRaising.ts"
import { placements } from "../harness/placements.ts"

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
  readonly client: RaftClient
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

/** The timeout is longer than any read that the network allows, and short enough to keep asking during a fault. */
const ask = askWith({ agent: new Agent({ keepAlive: true }), timeoutMillis: 1500 })

const atRqlite = rqliteClient(ask)

const atEtcd = etcdClient(ask)

const large = () => randomBytes(300_000).toString("base64")

const endlessWrite = "INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x FROM c) SELECT 2, max(x) FROM c"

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
  client: atRqlite,
  write: (url) => raiseAtRqlite(atRqlite, url),
  writeLarge: (url) =>
    atRqlite.sql(url, "execute", "CREATE TABLE IF NOT EXISTS large (v)", ["INSERT INTO large VALUES (?)", large()]),
  writeLong: (url) => atRqlite.sql(url, "execute?db_timeout=6s", endlessWrite).catch(() => undefined),
  read: (url, { level }) =>
    atRqlite.sql<number>(url, `query?level=${level}`, "SELECT v FROM t").then(
      ([value = 0]) => value,
      // An empty database is an answer too, and the oldest of all.
      (error: Error) => (error.message.includes("no such table") ? 0 : Promise.reject(error))
    ),
  ownBounds: { "freshness=2s": { ...local, level: "none&freshness=2s" }, freshness_strict: strictFreshness },
  behindProxy: strictFreshness
}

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
  client: atEtcd,
  write: (url) => atEtcd.put(url, "trial"),
  writeLarge: (url) => atEtcd.put(url, "large", atob(large())),
  read: async (url, { serializable }) => {
    const range = { key: btoa("trial"), serializable }
    const { kvs } = await atEtcd.call<{ kvs?: Array<{ mod_revision: string }> }>(url, "kv/range", range)
    return Number(kvs?.[0]?.mod_revision ?? 0)
  },
  ownBounds: {},
  behindProxy: local
}

/** The engines that have bounded reads. */
export const readsEngines: ReadonlyArray<ReadsEngine> = [rqlite, etcd]
