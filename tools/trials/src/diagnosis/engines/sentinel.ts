/**
 * Valkey and Redis under Sentinel, beside `SENTINEL CKQUORUM` and `INFO`. n2 is the primary, n1 and n3 are replicas,
 * and n4 to n6 are Sentinels.
 */
import { chmodSync, chownSync, existsSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { demand, retry } from "../../harness/waiting.ts"
import type { Engine, Fault, Scene, Servers } from "../Engine.ts"
import { killed } from "../faults.ts"
import type { Server } from "../Server.ts"
import { tlsLines, valkeyCluster } from "./valkey.ts"
import { send, setConfig } from "./valkeyCommands.ts"

const dataOf = (servers: ReadonlyArray<Server>) => servers.slice(0, 3)
const sentinelsOf = (servers: ReadonlyArray<Server>) => servers.slice(3) as [Server, Server, Server]
const at = ({ host, port }: Server) => `${host} ${port}`

const layouts = [
  { hosts: "123123", zones: "abcabc" },
  { hosts: "123456", zones: "abcabc" }
] as const

const timing = { "down-after-milliseconds": 3000, "failover-timeout": 4000 }

/** A restart keeps what the Sentinels have written into the file. */
const serverArguments: Engine["serverArguments"] = (server, { data, password, port, tls }, all) => {
  const file = `${data}.conf`
  const isSentinel = sentinelsOf(all).includes(server)
  const primary = all[1] as Server
  const first = isSentinel
    ? [
        `sentinel announce-ip ${server.host}`,
        `sentinel monitor main ${at(primary)} 2`,
        ...Object.entries(timing).map(([name, millis]) => `sentinel ${name} main ${millis}`)
      ]
    : [server === primary ? "" : `replicaof ${at(primary)}`]
  const kept = existsSync(file) ? (readFileSync(file, "utf8").match(/^(sentinel|replicaof) .*/gm) ?? []) : first
  const ofServers = [
    'save ""',
    "appendonly yes",
    "repl-diskless-sync-delay 0",
    `replica-announce-ip ${server.host}`,
    `user coterie on >${password} -@all +info +config|get +acl|users +acl|dryrun +acl|log +client|list +pubsub|numsub +subscribe &__sentinel__:hello`,
    "user blind on >old -@all"
  ]
  const lines = [
    `bind ${server.host}`,
    `dir ${data}`,
    "protected-mode no",
    ...(tls === undefined ? [`port ${port}`] : tlsLines(port, tls)),
    ...(isSentinel ? [] : ofServers),
    ...kept
  ]
  writeFileSync(file, `${lines.join("\n")}\n`)
  // A Sentinel checks that its own user id may write the file.
  chownSync(file, server.port, 0)
  chmodSync(join(data, "../../.."), 0o711)
  return [file, ...(isSentinel ? ["--sentinel"] : [])]
}

const monitor = async (sentinel: Server, primary: Server) => {
  await send(sentinel, "SENTINEL REMOVE main")
  await send(sentinel, `SENTINEL MONITOR main ${at(primary)} 2`)
  await send(sentinel, `SENTINEL SET main ${Object.entries(timing).flat().join(" ")}`)
}

/** Returns the repair. */
const setOn = async (sentinels: ReadonlyArray<Server>, setting: string, before: string) => {
  const set = (words: string) => Promise.all(sentinels.map((one) => send(one, `SENTINEL SET main ${words}`)))
  await set(setting)
  return () => retry(() => set(before))
}

/** Strikes the last Sentinel. */
const atSentinel = (
  name: string,
  signs: Pick<Awaited<ReturnType<Fault["inject"]>>, "causes" | "words">,
  strike: (sentinel: Server, target: Parameters<Fault["inject"]>[0]) => (() => unknown) | Promise<() => unknown>
): Fault => ({
  name,
  inject: async (target) => {
    const [, , sentinel] = sentinelsOf(target.servers)
    return { members: [sentinel.name], ...signs, repair: await strike(sentinel, target) }
  }
})

const ownFaults: ReadonlyArray<Fault> = [
  {
    name: "Sentinel killed",
    pairs: "any",
    inject: ({ hurt = [], servers }) => {
      const [, second, third] = sentinelsOf(servers)
      return killed(hurt.includes(third) ? second : third)
    }
  },
  { name: "two Sentinels killed", inject: ({ servers }) => killed(...sentinelsOf(servers).slice(1)) },
  {
    ...atSentinel("Sentinel frozen", { causes: ["timedOut"] }, (sentinel) => sentinel.freeze()),
    pairs: "first"
  },
  atSentinel("Sentinel cut from its peers", { words: "cannot reach" }, (sentinel) => sentinel.cutFromPeers()),
  atSentinel("Sentinel lacks rights at the servers", { words: "cannot reach" }, (sentinel) =>
    setOn([sentinel], "auth-user blind auth-pass old", "auth-user default")
  ),
  atSentinel("Sentinel names another primary", { words: "disagree" }, async (sentinel, { follower, leader }) => {
    await monitor(sentinel, follower)
    return () => retry(() => monitor(sentinel, leader))
  }),
  {
    name: "quorum above the number of Sentinels",
    inject: async ({ servers }) => ({
      members: [],
      words: "needs 4 Sentinels",
      repair: await setOn(sentinelsOf(servers), "quorum 4", "quorum 2")
    })
  },
  {
    name: "priority 0 on every replica",
    inject: async ({ leader, servers }) => {
      const replicas = dataOf(servers).filter((server) => server !== leader)
      const repairs = await Promise.all(replicas.map((replica) => setConfig(replica, "replica-priority", "0")))
      return {
        members: replicas.map(({ name }) => name),
        words: "priority",
        repair: () => Promise.all(repairs.map((repair) => repair()))
      }
    }
  }
]

/** Those of a Cluster that need neither slots nor the bus. */
const serverFaults = valkeyCluster("valkey").faults.filter(({ name }) =>
  /^(follower|leader) (killed|frozen|cut)|certificate|password|disk|memory|log in|min-replicas/.test(name)
)

const scenes: ReadonlyArray<Scene> = [
  {
    name: "healthy at a Sentinel",
    arrange: ({ servers }) => Promise.resolve({ address: servers[3]?.address ?? "" })
  },
  {
    name: "replicas without Sentinels",
    arrange: ({ servers }) => killed(...sentinelsOf(servers)).then(() => ({}))
  },
  {
    name: "single server",
    arrange: async ({ leader, servers }) => {
      await killed(...servers.filter((server) => server !== leader))
      return {}
    }
  }
]

/** A majority of the Sentinels must name it, so that a client fails as soon as no failover could happen. */
const primaryAmong = (servers: ReadonlyArray<Server>): Promise<Server> =>
  new Promise((resolve, reject) => {
    const named: Array<string> = []
    const ask = async (sentinel: Server) => {
      const address = (await send(sentinel, "SENTINEL GET-MASTER-ADDR-BY-NAME main")).replace(",", ":")
      const primary = servers.find((server) => server.address === address)
      if (named.includes(address) && primary !== undefined) resolve(primary)
      named.push(address)
    }
    void Promise.allSettled(sentinelsOf(servers).map(ask)).then(() =>
      reject(new Error("no majority of the Sentinels names a primary"))
    )
  })

const settle = async (servers: Servers) => {
  const primary = await primaryAmong(servers)
  const links = (await send(primary, "INFO replication")).match(/state=online/g)
  demand(links?.length === 2, `${primary.name} lacks a replica`)
  for (const sentinel of sentinelsOf(servers)) {
    const lists = ["INFO sentinel", "SENTINEL MASTERS", "SENTINEL REPLICAS main", "SENTINEL SENTINELS main"]
    const seen = (await Promise.all(lists.map((command) => send(sentinel, command)))).join()
    demand(
      seen.includes(`status=ok,address=${primary.address},slaves=2,sentinels=3`) &&
        !/s_down|disconnected|in_progress|sentinel_tilt:1|slave-priority,0|link-status,err/.test(seen),
      `${sentinel.name} sees ${seen}`
    )
  }
}

const complaintsOf = async (server: Server, isSentinel: boolean): Promise<ReadonlyArray<string>> => {
  try {
    if (isSentinel) await send(server, "SENTINEL CKQUORUM main")
    const signs = /^.*(status=[os]down|sentinel_tilt:1|link_status:down|_status:err).*/gm
    return ((await send(server, "INFO")).match(signs) ?? []).map((line) => `${server.address}: ${line}`)
  } catch (error) {
    return [`${server.address}: ${String(error)}`]
  }
}

/** A client is given only one address, and must find the Sentinels. */
let members: ReadonlyArray<Server> = []

/** Coterie's user has the rights that the manual lists. */
export const sentinel: Engine = {
  kind: "sentinel",
  schemes: ["redis", "rediss"],
  login: "user",
  hasZones: false,
  isNamedByAddress: true,
  layouts,
  layoutsForTwo: layouts,
  faults: [...serverFaults, ...ownFaults],
  proxied: dataOf,
  scenes,
  serverArguments,
  prepare: (servers) => Promise.resolve((members = servers)),
  settle,
  roles: async (servers) => {
    const leader = await primaryAmong(servers)
    return {
      leader,
      followers: dataOf(servers)
        .filter((server) => server !== leader)
        .toReversed()
    }
  },
  data: [
    async (_, value) => {
      const primary = await primaryAmong(members)
      await send(primary, "SET key", value)
      demand((await send(primary, "GET key")) === value, "the key has another value")
    }
  ],
  complaints: async (servers) =>
    (await Promise.all(servers.map((one) => complaintsOf(one, sentinelsOf(servers).includes(one))))).flat()
}
