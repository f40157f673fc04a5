/** Valkey and Redis Cluster, beside `--cluster check`. n1, n2 and n3 are primaries; n4, n5 and n6 are their replicas. */
import { writeFileSync } from "node:fs"

import { pollUntil, type TlsFiles } from "@coterie/tools-engines"

import { linesOf, runCommand } from "../../harness/runCommand.ts"
import { demand, retry } from "../../harness/waiting.ts"
import type { Engine, Fault, Servers } from "../Engine.ts"
import { commonFaults, diskFull, killed, largeValue, wrongPassword } from "../faults.ts"
import { password, type Server } from "../Server.ts"
import { send, setConfig } from "./valkeyCommands.ts"
import { valkeyScenes } from "./valkeyScenes.ts"

/** Keys of every shard. "c" is in slot 7365, which a remedy may give to another shard; "g" stays behind. */
const keys = ["b", "c", "g", "a"]
const slotRanges = ["0 5460", "5461 10922", "10923 16383"]
const shardsOf = (servers: Servers) =>
  servers.slice(0, 3).map((primary, index) => ({ primary, replica: servers[index + 3] as Server }))

const threeHosts = { hosts: "123231", zones: "abcbca" }
const sixHosts = { hosts: "123456", zones: "abcbca" }

const follow = async (replica: Server, primary: Server) => {
  const state = await send(replica, "INFO replication")
  if (!state.includes(`master_port:${primary.port}`))
    await send(replica, `CLUSTER REPLICATE ${await send(primary, "CLUSTER MYID")}`)
  demand(
    state.includes(`master_port:${primary.port}`) && state.includes("master_link_status:up"),
    `${replica.name} does not follow ${primary.name}`
  )
}

/** A new request would start a failover anew, so it waits for the last one. */
const promote = async (server: Server) => {
  const leads = async () => (await send(server, "INFO replication")).includes("role:master")
  if (await leads()) return
  demand((await send(server, "INFO replication")).includes("master_link_status:up"), `${server.name} has no primary`)
  await send(server, "CLUSTER FAILOVER")
  await pollUntil(async () => ((await leads()) ? undefined : `${server.name} is a replica`), {
    timeoutMillis: 5000
  })
}

/** The leader is n2, and the follower is its replica. */
const ownFaults: ReadonlyArray<Fault> = [
  { name: "both copies of a shard killed", inject: ({ follower, leader }) => killed(leader, follower) },
  {
    name: "memory full, and no eviction",
    pairs: "first",
    inject: async ({ leader }) => {
      for (let count = 0; count < 16; count++) await send(leader, `SET {c}${count}`, largeValue)
      return { members: [leader.name], words: "memory", repair: await setConfig(leader, "maxmemory", "4mb") }
    }
  },
  {
    name: "replica cannot log in to its primary",
    pairs: "first",
    inject: async ({ follower }) => {
      const repairs = [await setConfig(follower, "masteruser", "gone"), await setConfig(follower, "masterauth", "old")]
      await send(follower, "CLIENT KILL TYPE master")
      return {
        members: [follower.name],
        words: "sync|replicat|not follow|link",
        repair: () => Promise.all(repairs.map((repair) => repair()))
      }
    }
  },
  {
    name: "too few replicas for min-replicas-to-write",
    pairs: "first",
    inject: async ({ leader }) => ({
      members: [leader.name],
      words: "min-replicas|too ?few ?replicas|noReplicas",
      repair: await setConfig(leader, "min-replicas-to-write", "3")
    })
  },
  {
    name: "slot without an owner",
    inject: async ({ leader, servers }) => {
      await Promise.all(servers.map((server) => send(server, "CLUSTER DELSLOTS 7365")))
      const assign = async () => {
        if ((await send(leader, "CLUSTER INFO")).includes("assigned:16383")) await send(leader, "CLUSTER ADDSLOTS 7365")
      }
      return { members: [], words: "slots? .*(owner|covered|assigned)|(owns|serves) slot", repair: assign }
    }
  },
  {
    name: "both copies of each shard on one host",
    layout: threeHosts,
    inject: async ({ servers }) => {
      for (const { replica } of shardsOf(servers)) {
        const neighbour = servers.find(({ host }) => host === replica.host) as Server
        await retry(() => follow(replica, neighbour))
      }
      return { members: ["n1", "n6"], words: "host", repair: () => undefined }
    }
  },
  {
    name: "two of three primaries in one zone",
    layout: sixHosts,
    needsZones: true,
    inject: async ({ follower }) => {
      await retry(() => promote(follower))
      return { members: ["n3", "n5"], words: "zone", repair: () => undefined }
    }
  }
]

/** The settings of a server that speaks only TLS. */
export const tlsLines = (port: number, tls: TlsFiles): ReadonlyArray<string> => [
  "port 0",
  `tls-port ${port}`,
  `tls-cert-file ${tls.certificate}`,
  `tls-key-file ${tls.key}`,
  `tls-ca-cert-file ${tls.authority}`,
  "tls-auth-clients no",
  "tls-replication yes"
]

const argumentsOf =
  (server: "valkey" | "redis"): Engine["serverArguments"] =>
  ({ host, peerPort, port: announced, zone }, { data, password: own, port, tls }) => {
    const rights = [
      "info",
      "config|get",
      "config|set",
      "cluster|shards",
      "cluster|nodes",
      "cluster|info",
      "cluster|slot-stats"
    ]
    const lines = [
      `bind ${host}`,
      `dir ${data}`,
      'save ""',
      "protected-mode no",
      "appendonly yes",
      "repl-diskless-sync-delay 0",
      "cluster-enabled yes",
      "cluster-slot-stats-enabled yes",
      "cluster-node-timeout 3000",
      `cluster-port ${peerPort}`,
      `cluster-announce-ip ${host}`,
      `user coterie on >${own} -@all +${rights.join(" +")} +cluster|${server === "valkey" ? "getslotmigrations" : "migration"}`,
      `user operator on >${own} +@all ~*`,
      ...(server === "valkey" ? [`availability-zone ${zone}`] : []),
      ...(tls === undefined
        ? [`port ${port}`, `cluster-announce-port ${announced}`]
        : [...tlsLines(port, tls), "tls-cluster yes"])
    ]
    writeFileSync(`${data}.conf`, lines.join("\n"))
    return [`${data}.conf`]
  }

const prepare: Engine["prepare"] = async (servers) => {
  for (const [index, member] of servers.entries()) {
    const id = await send(member, "CLUSTER MYID")
    member.aliases.push(id, id.slice(0, 8))
    const range = slotRanges[index]
    if (range === undefined || !(await send(member, "CLUSTER INFO")).includes("slots_assigned:0")) continue
    await send(member, `CLUSTER SET-CONFIG-EPOCH ${index + 1}`)
    await send(member, `CLUSTER ADDSLOTSRANGE ${range}`)
  }
  for (const [index, member] of servers.entries())
    for (const { host, peerPort, port } of servers.slice(index + 1))
      await send(member, `CLUSTER MEET ${host} ${port} ${peerPort}`)
}

/** Valkey or Redis, where Coterie's user has the rights that the manual lists. */
export const valkeyCluster = (server: "valkey" | "redis"): Engine => ({
  kind: "valkey",
  schemes: ["redis", "rediss"],
  login: "user",
  hasZones: server === "valkey",
  isNamedByAddress: true,
  layouts: [threeHosts, sixHosts],
  layoutsForTwo: [threeHosts, sixHosts],
  faults: [
    ...commonFaults,
    wrongPassword,
    diskFull("leader", (via) => send(via, "SET {c}large", largeValue), { words: "disk|AOF|append|persist" }),
    ...ownFaults
  ],
  scenes: valkeyScenes,
  serverArguments: argumentsOf(server),
  prepare,
  // A failover leaves two primaries in one zone, so a repair includes the way back.
  settle: async (servers) => {
    for (const { primary } of shardsOf(servers)) await promote(primary)
    await Promise.all(shardsOf(servers).map(({ primary, replica }) => follow(replica, primary)))
    for (const member of servers) {
      const nodes = await send(member, "CLUSTER NODES")
      demand(nodes.match(/slave/g)?.length === 3 && !/fail|handshake/.test(nodes), `${member.name} sees ${nodes}`)
      demand((await send(member, "CLUSTER INFO")).includes("cluster_state:ok"), `${member.name} does not serve`)
    }
  },
  roles: async (servers) => ({ leader: servers[1], followers: servers.slice(4) }),
  data: keys.map((key) => async (via, value) => {
    await send(via, `SET ${key}`, value)
    demand((await send(via, `GET ${key}`)) === value, `${key} has another value`)
  }),
  complaints: async (_, { address, tls }) => {
    const trust = tls === undefined ? [] : ["--tls", "--cacert", tls.certificate]
    const login = ["--user", "operator", "--pass", password, "--no-auth-warning"]
    const outcome = await runCommand([`${server}-cli`, ...trust, ...login, "--cluster", "check", address], 8000)
    return linesOf(outcome).filter((line) =>
      /\[(ERR|WARNING)\]|\*\*\*|could not|error|failed|hangs|\| 0 (slaves|replicas)/i.test(line)
    )
  }
})
