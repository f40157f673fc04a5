/** A user's program with `runShards`. Files in its folder make it go wrong; `SELF.ready` says that it is ready. */
import { existsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

import { runShards } from "@coterie/rebalancer/runShards"

const [self = "", ops = "", folder = ""] = process.argv.slice(2)
const has = (fault: string): boolean => existsSync(join(folder, fault))

const rooms = await runShards({
  name: "rooms",
  shards: 6,
  self,
  store: `sqlite:${join(folder, "rooms.db")}`,
  ops: Number(ops),
  standbys: 1,
  state: {
    open: () => ({}),
    catchUp: () => (has("copies-fail") ? Promise.reject(new Error("the log cannot be read")) : 0)
  },
  run: async (shard, { answer, signal }) => {
    answer(() => (has("handlers-hang") ? sleep(5000, null) : null))
    while (!signal.aborted) {
      if (shard === 0 && has("work-fails")) throw new Error("record 17 cannot be read")
      await sleep(100)
    }
  }
})
process.on("SIGUSR2", () => void rooms.drain())
await rooms.ready()
writeFileSync(join(folder, `${self}.ready`), "")
setInterval(() => void rooms.tryCall(String(Math.random()), null, { timeout: 2000 }), 100).unref()
