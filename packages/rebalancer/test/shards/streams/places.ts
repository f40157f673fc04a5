/** The same work in the two places where a reader can be: in its owner's process, and behind a real connection. */
import { onTestFinished } from "vitest"

import type { RunShardsOptions } from "../../../src/runShards.ts"
import { testShards } from "../../../src/testShards.ts"
import { hostsHere } from "../../support/hostsHere.ts"

/** One shard at the host `a`, a process that only asks, and `move`, which drains `a` to a new host `b`. */
export const places = {
  "in one process": async (options: Partial<RunShardsOptions>) => {
    const cluster = await testShards({ shards: 1, hosts: ["a", "reader"], handOver: "1 hour", ...options })
    onTestFinished(cluster.stop)
    const [a, reader] = cluster.hosts
    await reader.drain()
    return { a, reader, move: () => cluster.add("b").then(a.drain) }
  },
  "between processes": async ({ run, ...options }: Partial<RunShardsOptions>) => {
    const { start } = hostsHere()
    const shared = { shards: 1, lease: "4 seconds", expect: 1, handOver: "1 hour", ...options }
    const host = (self: string) =>
      start(self, { ...shared, run: (shard, owned) => run(shard, { ...owned, host: self }) })
    const [a, reader] = await Promise.all([host("a"), start("reader", { ...shared, run: undefined })])
    await Promise.all([a.ready(), reader.ready()])
    const move = async () => {
      await (await host("b")).ready()
      await a.drain()
    }
    return { a, reader, move }
  }
}
