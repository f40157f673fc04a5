/** A program's own client of rqlite and etcd: one value under one key. */
import { type EngineNode, pollUntil, startEtcdCluster, startRqliteCluster } from "@coterie/tools-engines"
import { Effect } from "effect"

import { type AbortableTarget, openReads, type OpenReads, type ReadsOptionsInput } from "../../src/index.ts"

/** Posts JSON; rejects unless the engine says that it succeeded. */
export const post = async <A>(url: string, body: unknown, signal = AbortSignal.timeout(15_000)): Promise<A> => {
  const headers = { "content-type": "application/json" }
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(body), signal })
  const text = await response.text()
  if (!response.ok || text.includes('"error"')) throw new Error(`${url}: ${text}`)
  return JSON.parse(text) as A
}

/** Writes and reads the value. */
export interface ValueClient {
  /** Answers the write's position, as the engine writes it. */
  readonly write: (url: string, value: string) => Promise<number | string>
  readonly read: (target: AbortableTarget) => Promise<string | undefined>
}

/** The value in a table of rqlite. */
export const rqliteClient: ValueClient = {
  write: async (url, value) => {
    const statements = ["CREATE TABLE IF NOT EXISTS t (k PRIMARY KEY, v TEXT)", ["REPLACE INTO t VALUES (1, ?)", value]]
    return (await post<{ raft_index: number }>(`${url}/db/execute?raft_index`, statements)).raft_index
  },
  read: async ({ level, signal, url }) => {
    type Reply = { results: Array<{ values?: Array<Array<string>> }> }
    const { results } = await post<Reply>(`${url}/db/query?level=${level}`, ["SELECT v FROM t"], signal)
    return results[0]?.values?.[0]?.[0]
  }
}

/** The value under a key of etcd. */
export const etcdClient: ValueClient = {
  write: async (url, value) =>
    (await post<{ header: { revision: string } }>(`${url}/v3/kv/put`, { key: btoa("k"), value: btoa(value) })).header
      .revision,
  read: async ({ serializable, signal, url }) => {
    const { kvs } = await post<{ kvs?: Array<{ value: string }> }>(
      `${url}/v3/kv/range`,
      { key: btoa("k"), serializable },
      signal
    )
    return kvs?.[0] && atob(kvs[0].value)
  }
}

/** Three nodes of the engine. */
export const startThree = (engine: "rqlite" | "etcd", program: string | undefined) =>
  Effect.gen(function* () {
    const options = program === undefined ? {} : { program }
    const { nodes } = yield* engine === "etcd" ? startEtcdCluster(options) : startRqliteCluster(options)
    return nodes as ReadonlyArray<EngineNode> as readonly [EngineNode, EngineNode, EngineNode]
  })

/** Reads that close with the scope. */
export const scopedReads = (options: ReadsOptionsInput) =>
  Effect.acquireRelease(
    Effect.promise(() => openReads({ interval: "100 millis", ...options })),
    (reads) => Effect.promise(reads.close)
  )

/** Waits for a condition, as long as a busy machine may need. */
export const until = (isTrue: () => Promise<boolean> | boolean) =>
  pollUntil(async () => ((await isTrue()) ? undefined : isTrue.toString()), { timeoutMillis: 40_000 })

/** Waits until the replica serves reads of this level. */
export const untilLocal = (reads: OpenReads, level: `bounded_staleness:${number}` = "bounded_staleness:5") =>
  until(async () => (await reads.run(level, () => undefined)).servedBy === "replica")
