/** The servers of a chaos run: their configuration, what can be read from them, and the faults that they can be given. */
import { type EngineNode, type EngineStartError, pollUntil } from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"
import { Redis } from "ioredis"

import { type Server, startCluster } from "../Server.ts"
import { type ServerPlace, type Setup, type User } from "./core/script.ts"

/** `maxmemory` of every server. */
export const maxmemoryBytes = 64 * 1024 * 1024

/** How the agents log in. */
export const agentLogin = { username: "coterie", password: "trial" }

/** The address of a host. */
export const hostAddress = (host: number): string => `127.0.0.${11 + host}`

/** The function that half of all writes call. */
export const counterFunction = "bump"

const library = `#!lua name=trial
redis.register_function('${counterFunction}', function(keys) return redis.call('BITFIELD', keys[1], 'INCRBY', 'u32', 0, 1) end)`

/** One server. */
export interface Node {
  readonly id: string
  /**
   * It changes when a future replica follows its primary, and when a server of an emptied shard takes another shard
   * over.
   */
  shard: number
  /** `down` lasts until the server has its data again. */
  state: "outside" | "member" | "down"
  readonly host: number
  readonly address: string
  readonly connection: Redis
  readonly process: EngineNode
}

/** A range of the slot map. */
export interface Range {
  readonly slots: number
  readonly primary: Node
  readonly replicas: ReadonlyArray<Node>
}

/** A migration job that a server lists. */
export interface ListedJob {
  readonly name: string
  readonly from: number
  readonly to: number
  readonly slots: number
  readonly isCompleted: boolean
  readonly isRunning: boolean
}

/** Starts the servers, with the function and without keys. They end with the scope. */
export const startServers = (server: Server, setup: Setup): Effect.Effect<Servers, EngineStartError, Scope.Scope> =>
  Effect.gen(function* () {
    const hostOf = (index: number) => setup.servers[index]?.host ?? 0
    const { directory, primaries, spares } = yield* startCluster[server]({
      primaries: setup.shards.length,
      spares: setup.servers.length - setup.shards.length,
      host: (index) => hostAddress(hostOf(index)),
      // Short enough for the agents' guard against lost writes, and long enough for a busy machine.
      nodeTimeout: "5 seconds",
      extraConfiguration: (index) => configuration(server, setup, hostOf(index))
    })
    const nodes = yield* Effect.forEach([...primaries, ...spares], (process, index) =>
      connect(process, setup.servers[index] as ServerPlace, index < primaries.length)
    )
    const servers = new Servers(server, directory, nodes)
    yield* Effect.promise(async () => {
      await Promise.all(servers.members.map(loadFunctions))
      const replicas = nodes.filter(({ state }, index) => state === "outside" && setup.servers[index]?.isLate !== true)
      for (const replica of replicas) await servers.meet(replica)
      await Promise.all(replicas.map((replica) => servers.replicate(replica, nodes[replica.shard] as Node)))
    })
    return servers
  })

const connect = Effect.fnUntraced(function* (process: EngineNode, { host, shard }: ServerPlace, isMember: boolean) {
  // A command to a server that was killed fails at once.
  const options = { commandTimeout: 15_000, maxRetriesPerRequest: 0, retryStrategy: () => 100 }
  const connection = yield* Effect.acquireRelease(
    Effect.sync(() => new Redis(process.url, options).on("error", () => undefined)),
    (open) => Effect.sync(() => open.disconnect())
  )
  const id = String(yield* Effect.promise(() => connection.call("CLUSTER", "MYID")))
  const address = `${hostAddress(host)}:${process.ports["client"]}`
  const node: Node = { id, shard, state: isMember ? "member" : "outside", host, address, connection, process }
  return node
})

/** Gives a primary the clients' function. */
export const loadFunctions = ({ connection }: Node) => connection.call("FUNCTION", "LOAD", "REPLACE", library)

const patience = { timeoutMillis: 60_000 }

const awaitCopy = (node: Node) =>
  pollUntil(
    async () =>
      (await readInfo(node, "replication"))("master_link_status") === "up" ? undefined : `${node.address} has no copy`,
    patience
  )

/** The rights that the manual asks for, and no others. */
const rights = {
  agent:
    "+info +config|get +config|set +cluster|shards +cluster|nodes +cluster|info +cluster|slot-stats +cluster|failover",
  replication: "+psync +replconf +ping",
  valkey: {
    agent: "+cluster|getslotmigrations +cluster|migrateslots",
    replication: "+cluster|syncslots +@write +select ~*"
  },
  redis: { agent: "+cluster|migration", replication: "" }
}

const yesOrNo = (isOn: boolean): string => (isOn ? "yes" : "no")

const configuration = (server: Server, setup: Setup, host: number): string => `
cluster-announce-ip ${hostAddress(host)}
${server === "valkey" ? `availability-zone ${setup.zones[host]}` : ""}
# A spare replica stays in its shard.
cluster-migration-barrier 99
appendonly no
maxmemory ${maxmemoryBytes}
maxmemory-policy ${setup.policy}
# The backlog grows with writes, up to this size, and counts as used memory.
repl-backlog-size 256kb
# Microseconds per key: jobs last long enough for faults to hit them.
rdb-key-save-delay 50
cluster-allow-replica-migration ${yesOrNo(setup.allowsReplicaMigration)}
cluster-slot-stats-enabled ${yesOrNo(setup.hasSlotStats)}
user ${agentLogin.username} on >${agentLogin.password} -@all ${rights.agent} ${rights[server].agent}
user replication on >trial -@all ${rights.replication} ${rights[server].replication}
masteruser replication
masterauth trial
`

/** Running servers. */
export class Servers {
  /** Folder of the logs; what is under `data/` goes even after a failure. */
  readonly directory: string
  /** In the order of the setup. */
  readonly nodes: ReadonlyArray<Node>
  readonly make: Server

  constructor(server: Server, directory: string, nodes: ReadonlyArray<Node>) {
    this.make = server
    this.directory = directory
    this.nodes = nodes
  }

  /** The servers that have joined and run. */
  get members(): ReadonlyArray<Node> {
    return this.nodes.filter(({ state }) => state === "member")
  }

  /** Has the server join as an empty primary, and waits until all members know it. */
  async meet(node: Node): Promise<void> {
    const { members } = this
    for (const {
      host,
      process: { ports }
    } of members)
      await node.connection.call("CLUSTER", "MEET", hostAddress(host), String(ports["client"]), String(ports["bus"]))
    const knows = async (one: Node, { id }: Node) => String(await one.connection.call("CLUSTER", "NODES")).includes(id)
    await pollUntil(async () => {
      const known = await Promise.all(members.flatMap((member) => [knows(member, node), knows(node, member)]))
      return known.includes(false) ? `${node.address} is joining` : undefined
    }, patience)
    node.state = "member"
  }

  /** Has the server follow the primary, and waits until it has its copy. Rejects if it has slots. */
  async replicate(node: Node, primary: Node): Promise<void> {
    await node.connection.call("CLUSTER", "REPLICATE", primary.id)
    node.shard = primary.shard
    await awaitCopy(node)
  }

  /** Kills the server with SIGKILL. */
  kill(node: Node): Promise<void> {
    node.state = "down"
    return Effect.runPromise(node.process.kill)
  }

  /** Starts a server that was killed, and waits until it follows a primary. */
  async restart(node: Node): Promise<void> {
    await Effect.runPromise(node.process.restart)
    await awaitCopy(node)
    node.state = "member"
  }

  /** The slot map as a client loads it, from the first server that gives it. */
  async slotMap(): Promise<ReadonlyArray<Range>> {
    type Listed = [host: string, port: number, id: string]
    for (const { connection } of this.members) {
      const reply = await connection.call("CLUSTER", "SLOTS").catch(() => undefined)
      if (reply === undefined) continue
      return (reply as ReadonlyArray<[number, number, Listed, ...Array<Listed>]>).map(
        ([first, last, primary, ...replicas]) => ({
          slots: last - first + 1,
          primary: this.#nodeOf(primary[2]),
          replicas: replicas.map(([, , id]) => this.#nodeOf(id))
        })
      )
    }
    throw new Error("no server gives the slot map")
  }

  /** The jobs that this server was told to run: Valkey's as their source, Redis's as their target. */
  async jobsAt({ connection }: Node): Promise<ReadonlyArray<ListedJob>> {
    const { command, completed, fields, operation } = jobLists[this.make]
    const reply = (await connection.call("CLUSTER", ...command)) as ReadonlyArray<ReadonlyArray<unknown>>
    return reply
      .map((entry) => (name: string) => String(entry[entry.indexOf(name) + 1]))
      .filter((field) => field("operation") === operation)
      .map((field) => ({
        name: field(fields.name),
        from: this.#nodeOf(field(fields.source)).shard,
        to: this.#nodeOf(field(fields.target)).shard,
        slots: countSlots(field(fields.slots)),
        isCompleted: field("state") === completed,
        isRunning: ![completed, "failed", "cancelled", "canceled"].includes(field("state"))
      }))
  }

  /**
   * The right that `setRight` takes from the user. Redis's servers need no rights at each other, so there it is always
   * the agents'.
   */
  rightOf(user: User): string {
    if (this.make === "redis") return "cluster|migration"
    return user === "agent" ? "cluster|migrateslots" : "cluster|syncslots"
  }

  /** Takes a right that moves need from the user, or gives it back, on every server. */
  async setRight(user: User, isGranted: boolean): Promise<void> {
    const name = this.make === "valkey" && user === "replication" ? "replication" : agentLogin.username
    const rule = `${isGranted ? "+" : "-"}${this.rightOf(user)}`
    await Promise.all(this.nodes.map(({ connection }) => connection.call("ACL", "SETUSER", name, rule)))
  }

  #nodeOf(id: string): Node {
    const node = this.nodes.find((known) => known.id === id)
    if (node === undefined) throw new Error(`no server has the id ${id}`)
    return node
  }
}

const jobLists = {
  valkey: {
    command: ["GETSLOTMIGRATIONS"],
    operation: "EXPORT",
    completed: "success",
    fields: { name: "name", source: "source_node", target: "target_node", slots: "slot_ranges" }
  },
  redis: {
    command: ["MIGRATION", "STATUS", "ALL"],
    operation: "import",
    completed: "completed",
    fields: { name: "id", source: "source", target: "dest", slots: "slots" }
  }
} as const

const countSlots = (ranges: string): number =>
  [...ranges.matchAll(/(\d+)-(\d+)/g)].reduce((sum, [, first, last]) => sum + Number(last) - Number(first) + 1, 0)

/** Reads one section of `INFO`, and returns its fields by name. */
export const readInfo = async ({ connection }: Node, section: string): Promise<(name: string) => string> => {
  const info = await connection.info(section)
  return (name) => new RegExp(`^${name}:(.*)$`, "m").exec(info)?.[1] ?? ""
}

/** The memory that counts towards `maxmemory`, over `maxmemory`. */
export const fillOf = async (node: Node): Promise<number> => {
  const field = await readInfo(node, "memory")
  return (Number(field("used_memory")) - Number(field("mem_not_counted_for_evict"))) / maxmemoryBytes
}
