/** A program with `runShards` whose shards only answer calls. It tells its parent how they are doing. */
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"

import { runShards } from "@coterie/rebalancer/runShards"

import { startCostMeter } from "../costMeter.ts"

/** What the parent may ask for. */
export interface ShardsRequest {
  readonly for: "state" | "cost" | "heap"
}

/** The response to `state`. */
export interface ShardsState {
  readonly running: number
  /** How many shards were stopped after their lease had expired. */
  readonly expired: number
  readonly isReady: boolean
  readonly coordinates: boolean
}

const { shards, store } = JSON.parse(process.argv[2] ?? "{}") as { shards: number; store: string }

setFlagsFromString("--expose-gc")
const collectGarbage = runInNewContext("gc") as () => void
const heapBytes = (): number => {
  collectGarbage()
  return process.memoryUsage().heapUsed
}

const emptyHeapBytes = heapBytes()
const readCost = startCostMeter()
const state = { running: 0, expired: 0, isReady: false }

// With a signal of its own the program outlives the handover, and can still be asked what it cost.
const terminated = new AbortController()
process.once("SIGTERM", () => terminated.abort())

const { metrics, ready } = await runShards({
  name: "scale",
  shards,
  store,
  expect: 3,
  signal: terminated.signal,
  run: (shard, { answer, check, signal }) => {
    state.running++
    answer(() => shard)
    signal.addEventListener("abort", () => {
      state.running--
      try {
        check()
      } catch {
        state.expired++
      }
    })
  }
})

const responses = {
  state: (): ShardsState => ({ ...state, coordinates: metrics().includes("shards_without_owner{") }),
  cost: readCost,
  heap: () => heapBytes() - emptyHeapBytes
}

process.on("message", (request: ShardsRequest) => process.send?.(responses[request.for]()))
process.once("disconnect", () => process.exit())
process.send?.("ready")
await ready()
state.isReady = true
