/**
 * A program as users write it. It notes in one file, which all processes share, what begins and ends; SIGUSR2 drains
 * it.
 */
import { appendFileSync } from "node:fs"
import process from "node:process"

import { runShards } from "../../src/runShards.ts"

const [store = "", log = "", self = "", ops = ""] = process.argv.slice(2)
const note = (what: string, shard: number, token: number) =>
  appendFileSync(log, `${what} ${shard} ${token} ${process.pid}\n`)

const shards = await runShards({
  name: "rooms",
  shards: 12,
  store,
  lease: "2 seconds",
  ...(self === "" ? {} : { self }),
  ...(ops === "" ? {} : { ops: Number(ops) }),
  run: (shard, { signal, token }) => {
    note("start", shard, token)
    signal.addEventListener("abort", () => note("end", shard, token))
  }
})
process.on("SIGUSR2", () => void shards.drain())
