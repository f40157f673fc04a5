/** The owner of one shard, which serves the observed handlers and sends their notes to its parent. */
import process from "node:process"

import { runShards } from "../../src/runShards.ts"
import { observedServer } from "./observedServer.ts"

const server = observedServer((id, note) => process.send([id, note]))
const options = JSON.parse(process.argv[2]) as { name: string; shards: number; store: string }
await runShards({ ...options, self: "owner", run: (_, { serve }) => serve(server) })
process.on("disconnect", () => process.exit())
