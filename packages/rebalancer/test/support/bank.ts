/**
 * An owner whose handler never answers `hang`. On SIGTERM it finishes a request of its own, which makes a call after
 * the handover.
 */
import process from "node:process"
import { setTimeout as sleep } from "node:timers/promises"

import { runShards } from "../../src/runShards.ts"

const [store = "", self = ""] = process.argv.slice(2)
const running = new Set<number>()
const shards = await runShards({
  name: "bank",
  shards: 2,
  store,
  self,
  lease: "2 seconds",
  run: (shard, { answer, signal }) => {
    running.add(shard)
    signal.addEventListener("abort", () => running.delete(shard))
    answer(({ question }) => {
      if (question !== "hang") return self
      process.send?.("hanging")
      return new Promise(() => {})
    })
  }
})
const finishRequest = async () => {
  while (running.size > 0) await sleep(10)
  await sleep(300)
  process.send?.(await shards.call("key", "who"), () => process.disconnect())
}
process.once("SIGTERM", () => void finishRequest())
await shards.ready()
process.send?.("ready")
