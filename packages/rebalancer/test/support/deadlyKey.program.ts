/** A process with shards. It kills itself while it owns shard 0 and the file `poison` exists. */
import { existsSync } from "node:fs"
import { join } from "node:path"

import { runShards } from "../../src/runShards.ts"

const { folder, ...options } = JSON.parse(process.argv[2] ?? "")
const log = (_: object, message: string) => void process.send({ log: message })

await runShards({
  name: "rooms",
  shards: 6,
  store: `sqlite:${join(folder, "app.db")}`,
  ...options,
  logger: { info: () => {}, warn: log, error: log },
  run: (shard, { signal }) => {
    const dieIfPoisoned = () =>
      shard === 0 && existsSync(join(folder, "poison")) && process.kill(process.pid, "SIGKILL")
    dieIfPoisoned()
    const timer = setInterval(dieIfPoisoned, 20)
    process.send({ shard, runs: true })
    signal.addEventListener("abort", () => (clearInterval(timer), process.send({ shard, runs: false })))
  }
})
