/**
 * An owner or the reader of many streams, as a process. Each stream yields its owner's name at once, and then every
 * second.
 */
import { join } from "node:path"
import { monitorEventLoopDelay } from "node:perf_hooks"
import { setTimeout as sleep } from "node:timers/promises"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"

import { runShards } from "@coterie/rebalancer/runShards"

/** What the process is started with, as one JSON argument. The process called `reader` owns nothing. */
export interface ManySettings {
  readonly self: string
  readonly folder: string
}

/** What a process holds, and what it went through since it was last asked. */
export interface Strain {
  readonly shardsLost: number
  readonly longestStallMillis: number
  /** After a collection of garbage. */
  readonly heapBytes: number
  readonly residentBytes: number
}

/**
 * What the parent asks for. `Open` and `Await` are answered when the latest item of every stream is from one of
 * `owners`.
 */
export type ManyOrder =
  | { readonly _tag: "Open"; readonly streams: number; readonly owners: ReadonlyArray<string> }
  | { readonly _tag: "Await"; readonly owners: ReadonlyArray<string> }
  | { readonly _tag: "Strain" }

const { folder, self } = JSON.parse(process.argv[2] ?? "{}") as ManySettings
setFlagsFromString("--expose-gc")
const collectGarbage = runInNewContext("gc") as () => void
const stalls = monitorEventLoopDelay()
let shardsLost = 0

const options = { name: "bench", shards: 64, self, expect: 2, store: `sqlite:${join(folder, "shards.db")}` }
const shards = await runShards<null, string>(
  self === "reader"
    ? options
    : {
        ...options,
        run: (_, { signal: left, stream }) => {
          left.addEventListener("abort", () => shardsLost++)
          stream(async function* ({ signal }) {
            for (; ; await sleep(1000, null, { signal })) yield self
          })
        }
      }
)
await shards.ready()

const latestOwners: Array<string> = []
const read = async (index: number): Promise<void> => {
  latestOwners[index] = ""
  for await (const owner of shards.subscribe(`key-${index}`, null, { timeout: "1 minute" })) latestOwners[index] = owner
}

const obey = async (order: ManyOrder): Promise<Strain | true> => {
  if (order._tag === "Strain") {
    const strain = { shardsLost, longestStallMillis: stalls.max / 1e6 }
    collectGarbage()
    const { heapUsed, rss } = process.memoryUsage()
    // The collection itself is no stall of the system's.
    await sleep(50)
    stalls.reset()
    shardsLost = 0
    return { ...strain, heapBytes: heapUsed, residentBytes: rss }
  }
  if (order._tag === "Open") for (let index = 0; index < order.streams; index++) void read(index)
  while (!latestOwners.every((owner) => order.owners.includes(owner))) await sleep(10)
  return true
}

stalls.enable()
process.on("message", (order: ManyOrder) => void obey(order).then((result) => process.send?.(result)))
process.on("disconnect", () => process.exit())
process.send?.("ready")
