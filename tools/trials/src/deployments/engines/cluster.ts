/** Valkey and Redis Cluster. n1, n2 and n3 are primaries, and each has a replica in the next zone. */
import { setTimeout as pause } from "node:timers/promises"

import { demand, failureOf, retry } from "../../harness/waiting.ts"
import { type Deployment, type Group, leaderOf, membersOf } from "../Deployment.ts"
import type { Node } from "../Node.ts"
import { password, type Site } from "../Site.ts"
import {
  arrange,
  clientAt,
  groupOf,
  hasPassword,
  loginAt,
  manualPermissions,
  startServer,
  unequalLines,
  userLines,
  withTinyMemory
} from "./redis.ts"
import { keepsLastingKeys, type Send, type Shard } from "./redisData.ts"

/** With a key in each. `uneven` are the members when the shards have two replicas, one and none. */
const shards = [
  { slots: [0, 5460], key: "b", even: [0, 3], uneven: [0, 3, 4] },
  { slots: [5461, 10_922], key: "c", even: [1, 4], uneven: [1, 5] },
  { slots: [10_923, 16_383], key: "a", even: [2, 5], uneven: [2] }
] as const

const nodeTimeoutMillis = 5000

const isUneven = (site: Site): boolean => site.has("uneven-shards", "expiring-data", "polled-queue")

const linesOf = (site: Site, { advertised, host, port }: Node): ReadonlyArray<string> => {
  const [ofValkey = [], ofRedis = []] = manualPermissions(site, "operators/valkey.md")
  const permissions = site.has("redis-8") ? ofRedis : ofValkey
  const isNamed = advertised === host.name
  return [
    "cluster-enabled yes",
    "cluster-slot-stats-enabled yes",
    `cluster-allow-replica-migration ${isUneven(site) ? "no" : "yes"}`,
    `cluster-node-timeout ${nodeTimeoutMillis}`,
    `cluster-port ${port + 1}`,
    ...(site.has("announce-ip") ? [`cluster-announce-ip ${host.ip}`] : []),
    ...(isNamed || site.has("announce-hostname") ? [`cluster-announce-hostname ${host.name}`] : []),
    ...(site.has("names") ? ["cluster-preferred-endpoint-type hostname"] : []),
    ...(site.tls === undefined ? [] : ["tls-cluster yes"]),
    ...userLines(site, site.granted(permissions))
  ]
}

const form = async (send: Send, nodes: ReadonlyArray<Node>, groups: ReadonlyArray<Group>): Promise<void> => {
  for (const node of nodes) await retry(() => send(node, "PING"))
  for (const [index, { slots }] of shards.entries()) {
    await send(nodes[index] as Node, `CLUSTER SET-CONFIG-EPOCH ${index + 1}`)
    await send(nodes[index] as Node, `CLUSTER ADDSLOTSRANGE ${slots.join(" ")}`)
  }
  for (const [index, node] of nodes.entries())
    for (const { host, port } of nodes.slice(index + 1)) await send(node, `CLUSTER MEET ${host.ip} ${port} ${port + 1}`)
  // As `--cluster create` does. If a node becomes a replica before its peers know its shard's id, Redis later misses its failover.
  for (const node of nodes)
    await retry(async () => demand((await send(node, "CLUSTER INFO")).includes("state:ok"), "no cluster yet"))
  for (const { members } of groups) {
    const id = await send(members[0] as Node, "CLUSTER MYID")
    for (const replica of members.slice(1)) await retry(() => send(replica, `CLUSTER REPLICATE ${id}`))
  }
}

/** A new request would start the failover anew, so it waits for this one. */
const promoteFirst = async (send: Send, { leads, members }: Group): Promise<void> => {
  const first = members[0] as Node
  if (await leads(first)) return
  demand((await send(first, "ROLE")).includes(",connected,"), `${first.name} has no primary`)
  await send(first, "CLUSTER FAILOVER")
  const failure = await failureOf(async () => demand(await leads(first), `${first.name} is a replica`), 5000)
  demand(failure === undefined, `${failure}`)
}

/**
 * Redis reuses the votes of a replica's last election for four node timeouts, and a second failover to that replica
 * then fails. Gives a function that waits this time out if there was an election since its last call.
 */
const electionWaiter = (send: Send, node: Node) => {
  let last: string | undefined
  return async (): Promise<void> => {
    const epoch = /current_epoch:\d+/.exec(await send(node, "CLUSTER INFO"))?.[0]
    if (last !== undefined && epoch !== last) await pause(4 * nodeTimeoutMillis)
    last = epoch
  }
}

/**
 * The cluster moves a spare replica to a primary that has none left. This keeps the groups' members up to date until
 * the process ends.
 */
const followMigrations = async (
  send: Send,
  nodes: ReadonlyArray<Node>,
  groups: ReadonlyArray<Group>
): Promise<never> => {
  for (; ; await pause(500))
    for (const node of nodes) {
      const [role, , port] = (await send(node, "ROLE").catch(() => "")).split(",")
      const joined = groups.find(({ members }) => role === "slave" && members.some((one) => `${one.port}` === port))
      if (joined === undefined || joined.members.includes(node)) continue
      for (const group of groups)
        Object.assign(group, {
          members: group === joined ? [...group.members, node] : group.members.filter((one) => one !== node)
        })
    }
}

/** A shard's last member gives its slots away. Its clients then belong to the shard that has taken their key. */
const followSlots = async (send: Send, groups: ReadonlyArray<Shard>): Promise<void> => {
  const remaining = groups.filter((group) => membersOf(group).length > 0)
  for (const emptied of groups.filter((group) => !remaining.includes(group)))
    for (const other of remaining) {
      const failure = await failureOf(async () => send(await leaderOf(other), `EXISTS ${emptied.key}`), 1000)
      if (failure === undefined) Object.assign(emptied, { members: other.members })
    }
}

/** Starts the servers and forms the cluster. */
export const cluster = async (site: Site): Promise<Deployment> => {
  const nodes = site.addNodes(site.has("spare-replica") ? "1235649" : "123564")
  const send = clientAt(site, () => (hasPassword(site) ? password : undefined))
  const groups = shards.map(({ even, key, slots, uneven }) =>
    groupOf(site, send, {
      name: String(slots[0]),
      key,
      members: (isUneven(site) ? uneven : even).map((index) => nodes[index] as Node)
    })
  ) as [Shard, ...Array<Shard>]
  const spare = nodes[6]
  if (spare !== undefined) Object.assign(groups[0], { members: [...groups[0].members, spare] })
  for (const node of nodes) {
    const isFirstReplica = groups.some(({ members }) => members[1] === node)
    startServer(site, node, [...linesOf(site, node), ...unequalLines(site, isFirstReplica)])
  }
  await form(send, nodes, groups)
  for (const group of groups) await arrange(site, send, group)
  if (spare !== undefined) void followMigrations(send, nodes, groups)

  const outlastElection = site.has("redis-8") ? electionWaiter(send, nodes[0] as Node) : undefined
  const whole = async () => {
    const members = nodes.filter(({ isRemoved }) => !isRemoved)
    const primaries = new Set(groups.map((group) => group.members)).size
    for (const node of members) {
      const seen = await send(node, "CLUSTER NODES")
      const hasReplicas = seen.match(/slave/g)?.length === members.length - primaries
      demand(hasReplicas && !/[ ,]fail|handshake/.test(seen), `${node.name} sees ${seen}`)
    }
  }
  return {
    kind: "valkey",
    scheme: site.tls === undefined ? "redis" : "rediss",
    login: loginAt(site),
    nodes,
    entries: nodes.slice(0, 1),
    withAgent: site.hasAgents || site.has("small-replica") ? nodes.slice(0, 1) : [],
    groups,
    nameOf: (node) => (site.has("names") ? node.address() : node.listener()),
    harmful: withTinyMemory,
    failoverMillis: nodeTimeoutMillis + 20_000,
    whole,
    listed: async () => (await send(nodes[0] as Node, "CLUSTER NODES")).match(/^\w{8}/gm) ?? [],
    afterRemoval: () => followSlots(send, groups),
    keepsOtherData: keepsLastingKeys(site, send, groups),
    restore: async () => {
      await outlastElection?.()
      // A failover leaves two primaries in one zone, or on one host.
      if (!site.isShared && !site.has("by-zone", "acting-agents")) return
      for (const group of groups) await promoteFirst(send, group)
      await outlastElection?.()
    }
  }
}
