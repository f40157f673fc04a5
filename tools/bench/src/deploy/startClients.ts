/** The clients of one process. They keep their pace whatever the answers do, as independent users would. */

import { now } from "@coterie/tools-trials/harness/now"

import { report, timeoutMillis } from "./protocol.ts"

/** How often a process asks each shard. */
const roundMillis = 500

/**
 * Sends a request to each shard in turn, and reports how it went. The result ends that, and waits for the open
 * requests.
 */
export const startClients = (
  kind: "Call" | "Read",
  shards: number,
  send: (shard: number) => Promise<unknown>
): (() => Promise<unknown>) => {
  const open = new Set<Promise<void>>()
  const request = async (shard: number): Promise<void> => {
    const startMillis = now()
    const { promise, resolve } = Promise.withResolvers<string | undefined>()
    // Only stops waiting. Interrupting a call to Effect's cluster could also interrupt the load that it began.
    const timer = setTimeout(resolve, timeoutMillis, "timed out")
    send(shard).then(
      () => resolve(undefined),
      (error: unknown) => resolve(String(error))
    )
    const error = await promise
    clearTimeout(timer)
    report({ _tag: kind, shard, startMillis, endMillis: now(), error })
  }
  let count = 0
  const pace = setInterval(() => {
    const sent = request(count++ % shards).then(() => void open.delete(sent))
    open.add(sent)
  }, roundMillis / shards)
  return () => {
    clearInterval(pace)
    return Promise.all(open)
  }
}

/** One key of each shard, in the order of the shards. */
export const keysOf = (shards: number, shardOf: (key: string) => number): ReadonlyArray<string> => {
  const keys = new Map<number, string>()
  for (let index = 0; keys.size < shards; index++) keys.set(shardOf(`key-${index}`), `key-${index}`)
  return Array.from({ length: shards }, (_, shard) => keys.get(shard) ?? "")
}
