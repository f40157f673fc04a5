/** States of a Valkey or Redis Cluster that are only recorded. The leader is n2, and the follower is its replica n5. */
import { setTimeout as pause } from "node:timers/promises"

import type { Scene, Target } from "../Engine.ts"
import type { Server } from "../Server.ts"
import { send, setConfig } from "./valkeyCommands.ts"

const onAll = (servers: ReadonlyArray<Server>, command: string) =>
  Promise.all(servers.map((server) => send(server, command)))

/** `check` is recorded once, right after the change, with every optional right unless the change takes one away. */
const scene = (name: string, change: (target: Target) => Promise<unknown>): Scene => ({
  name,
  arrange: async (target) => {
    await onAll(target.servers, "ACL SETUSER coterie +acl|users +cluster|links")
    await change(target)
    return {}
  }
})

const without = (right: string): Scene =>
  scene(`healthy without ${right}`, ({ servers }) => onAll(servers, `ACL SETUSER coterie -${right}`))

/** The scenes. */
export const valkeyScenes: ReadonlyArray<Scene> = [
  scene("healthy with all rights", () => Promise.resolve()),
  ...["config|get", "cluster|info", "cluster|slot-stats"].map(without),
  scene("healthy single node", async ({ servers }) => {
    const [first, ...others] = servers
    await Promise.all(others.map((server) => server.kill()))
    await send(first, "FLUSHALL")
    await send(first, "CLUSTER RESET HARD")
    await send(first, "CLUSTER ADDSLOTSRANGE 0 16383")
    await pause(3000)
  }),
  scene("primaries without a login for replication", async ({ servers }) => {
    await onAll(servers.slice(3), "CONFIG SET masterauth secret")
    await onAll(servers, "CONFIG SET requirepass secret")
  }),
  scene("user only on the primaries", ({ servers }) => onAll(servers.slice(0, 3), "ACL SETUSER app on nopass")),
  scene("replica with other settings", async ({ follower }) => {
    await send(follower, "CONFIG SET notify-keyspace-events Ex min-replicas-to-write 2")
  }),
  scene("primary that has just stopped", ({ leader, servers }) =>
    onAll(servers, "CONFIG SET cluster-node-timeout 30000").then(() => leader.kill())
  ),
  scene("primary killed, and failover disabled", async ({ follower, leader }) => {
    await setConfig(follower, "cluster-replica-no-failover", "yes")
    await leader.kill()
    await pause(8000)
  }),
  scene("writes paused, and a slot half moved", async ({ leader, servers }) => {
    await send(leader, `CLUSTER SETSLOT 7365 MIGRATING ${await send(servers[2], "CLUSTER MYID")}`)
    await send(servers[0], "CLIENT PAUSE 600000 WRITE")
  }),
  scene("replica forgotten", async ({ follower, servers }) => {
    await send(servers[0], `CLUSTER FORGET ${await send(follower, "CLUSTER MYID")}`)
    await pause(4000)
  })
]
