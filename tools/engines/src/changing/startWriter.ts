/**
 * A client that writes numbers to a cluster whose nodes come and go, and checks afterwards that every acknowledged one
 * is there.
 */
import { setTimeout as pause } from "node:timers/promises"

import { Effect, type Scope } from "effect"
import { Redis } from "ioredis"

import { httpAnswer } from "../httpAnswer.ts"
import { pollUntil } from "../pollUntil.ts"
import type { ChangingCluster, ChangingEngine } from "./ChangingCluster.ts"
import { natsRequest } from "./natsRequest.ts"

/** What the writer saw. */
export interface WriteReport {
  readonly acknowledged: number
  readonly failed: number
  /** Acknowledged writes that the cluster doesn't have. */
  readonly lost: number
  readonly longestGapMillis: number
  /** The same for each shard by itself, where there are several. */
  readonly longestShardGapMillis: number
}

/** The cluster that is written to. Under Sentinel, its `nodes` are the Sentinels. */
export interface Written extends Pick<ChangingCluster, "nodes"> {
  readonly engine: ChangingEngine | "valkey" | "sentinel"
}

/** Writes about 20 times a second, to one running node until a write fails. Yields what stops it and reports. */
export const startWriter = (
  cluster: Written
): Effect.Effect<{ readonly stop: Effect.Effect<WriteReport> }, never, Scope.Scope> =>
  Effect.gen(function* () {
    const store = stores[cluster.engine]
    let turn = 0
    const url = () => {
      const running = [...cluster.nodes.values()].filter(({ pid }) => pid !== undefined)
      return running[turn % running.length]?.url ?? ""
    }
    const anywhere = (call: (url: string) => Promise<unknown>) =>
      pollUntil(
        () =>
          call(url()).then(
            () => undefined,
            (cause: unknown) => (turn++, String(cause))
          ),
        { timeoutMillis: 60_000 }
      )
    yield* Effect.promise(() => anywhere(store.prepare))
    const run = { isOn: true, failed: 0, acknowledged: [] as Array<number> }
    const gaps = makeGaps(1)
    const shardGaps = makeGaps(cluster.engine === "valkey" ? valkeyKeys.length : 1)
    const writing = (async () => {
      for (; run.isOn; await pause(40)) {
        const value = nextValue++
        if (
          await store.write(url(), value).then(
            () => true,
            () => false
          )
        ) {
          run.acknowledged.push(value)
          for (const { note } of [gaps, shardGaps]) note(value)
        } else {
          run.failed++
          turn++
        }
      }
    })()
    const end = Effect.promise(() => ((run.isOn = false), writing))
    yield* Effect.addFinalizer(() => end)
    const report = Effect.promise(async () => {
      let found = new Set<number>()
      await anywhere(async (at) => (found = new Set(await store.read(at))))
      const { acknowledged, failed } = run
      const lost = acknowledged.filter((value) => !found.has(value)).length
      return {
        acknowledged: acknowledged.length,
        failed,
        lost,
        longestGapMillis: gaps.longest(),
        longestShardGapMillis: shardGaps.longest()
      }
    })
    return { stop: Effect.andThen(end, report) }
  })

/** The longest time between two acknowledged writes to one of these shards, which take the values in turn. */
const makeGaps = (shards: number) => {
  const last = Array.from({ length: shards }, () => performance.now())
  let longest = 0
  return {
    note: (value: number) => {
      longest = Math.max(longest, performance.now() - (last[value % shards] ?? 0))
      last[value % shards] = performance.now()
    },
    longest: () => Math.round(longest)
  }
}

/** Shared by all writers of a process, so that a later one never finds an earlier one's number. */
let nextValue = 0

const writeTimeoutMillis = 500

interface Store {
  readonly prepare: (url: string) => Promise<unknown>
  readonly write: (url: string, value: number) => Promise<unknown>
  readonly read: (url: string) => Promise<ReadonlyArray<number>>
}

const post = async (url: string, body: unknown, timeoutMillis = 3000): Promise<string> => {
  const answer = await httpAnswer(url, { method: "POST", body: JSON.stringify(body), timeoutMillis })
  if (answer.status !== 200 || answer.body.includes('"error"')) throw new Error(`${url}: ${answer.body}`)
  return answer.body
}

const numbersIn = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, digits]) => Number(digits))

/** One command on a connection of its own; follows one redirection. */
const askValkey = async (
  url: string,
  words: readonly [string, ...Array<string>],
  mayFollow = true
): Promise<unknown> => {
  const client = new Redis(url, {
    lazyConnect: true,
    retryStrategy: null,
    commandTimeout: writeTimeoutMillis
  })
  client.on("error", () => undefined)
  try {
    await client.connect()
    return await client.call(...words)
  } catch (error) {
    const owner = /MOVED \d+ (\S+)/.exec(String(error))?.[1]
    if (owner === undefined || !mayFollow) throw error
    return await askValkey(`redis://${owner}`, words, false)
  } finally {
    client.disconnect()
  }
}

/** One key in each third of the slots. */
const valkeyKeys = ["b", "c", "a"]

/** One command at the primary that this Sentinel names. */
const askPrimary = async (sentinel: string, words: readonly [string, ...Array<string>]): Promise<unknown> => {
  const [host, port] = (await askValkey(sentinel, [
    "SENTINEL",
    "GET-MASTER-ADDR-BY-NAME",
    "main"
  ])) as ReadonlyArray<string>
  return askValkey(`redis://${host}:${port}`, words)
}

const stores: Readonly<Record<Written["engine"], Store>> = {
  valkey: {
    prepare: async () => undefined,
    write: (url, value) => askValkey(url, ["SADD", valkeyKeys[value % 3] ?? "", String(value)]),
    read: async (url) =>
      numbersIn(String(await Promise.all(valkeyKeys.map((key) => askValkey(url, ["SMEMBERS", key])))), /(\d+)/g)
  },
  sentinel: {
    prepare: async () => undefined,
    write: (url, value) => askPrimary(url, ["SADD", "writes", String(value)]),
    read: async (url) => numbersIn(String(await askPrimary(url, ["SMEMBERS", "writes"])), /(\d+)/g)
  },
  rqlite: {
    prepare: (url) => post(`${url}/db/execute`, ["CREATE TABLE IF NOT EXISTS writes (value INTEGER)"]),
    write: (url, value) => post(`${url}/db/execute`, [["INSERT INTO writes VALUES (?)", value]], writeTimeoutMillis),
    read: async (url) =>
      numbersIn(await post(`${url}/db/query?level=strong`, ["SELECT value FROM writes"]), /\[(\d+)\]/g)
  },
  etcd: {
    prepare: async () => undefined,
    write: (url, value) => post(`${url}/v3/kv/put`, { key: btoa(`w/${value}`), value: "" }, writeTimeoutMillis),
    read: async (url) => {
      const text = await post(`${url}/v3/kv/range`, {
        key: btoa("w/"),
        range_end: btoa("w0"),
        keys_only: true
      })
      return [...text.matchAll(/"key":\s*"([^"]+)"/g)].map(([, key = ""]) => Number(atob(key).slice(2)))
    }
  },
  nats: {
    prepare: (url) =>
      natsRequest(url, "$JS.API.STREAM.CREATE.WRITES", {
        body: { name: "WRITES", subjects: ["w.*"], num_replicas: 3 }
      }),
    write: (url, value) => natsRequest(url, `w.${value}`, { timeoutMillis: writeTimeoutMillis }),
    read: async (url) => {
      const info = await natsRequest(url, "$JS.API.STREAM.INFO.WRITES", { body: { subjects_filter: "w.*" } })
      const text = JSON.stringify(info)
      if (!text.includes('"leader"')) throw new Error("WRITES has no leader")
      return numbersIn(text, /"w\.(\d+)"/g)
    }
  }
}
