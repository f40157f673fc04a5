/** The servers of a chaos run: their configuration, what can be read from them, and the faults that they can be given. */
import type { EngineNode, EngineStartError } from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"
import { Redis } from "ioredis"

import { type Server, startCluster } from "../Server.ts"
import { type Setup, shardCount, type User } from "./core/script.ts"

/** `maxmemory` of every server. */
export const maxmemoryBytes = 64 * 1024 * 1024

/** How the agents log in. */
export const agentLogin = { username: "coterie", password: "trial" }

/** One server. It belongs to its shard for the whole run, as the primary or as the replica. */
export interface Node {
  readonly id: string
  readonly shard: number
  readonly address: string
  readonly connection: Redis
}

/** A range of the slot map. */
export interface Range {
  readonly slots: number
  readonly primary: Node
}

/** A migration job that a server lists. */
export interface ListedJob {
  readonly name: string
  readonly from: number
  readonly to: number
  readonly slots: number
  readonly isCompleted: boolean
}

/** Starts the servers, without keys. They end with the scope. */
export const startServers = (
  server: Server,
  setup: Setup
): Effect.Effect<Servers, EngineStartError, Scope.Scope> =>
  Effect.gen(function* () {
    const { directory, primaries, replicas } = yield* startCluster[server]({
      primaries: shardCount,
      replicasPerPrimary: 1,
      // Short enough for the agents' guard against lost writes, and long enough for a busy machine.
      nodeTimeout: "5 seconds",
      extraConfiguration: () => configuration(server, setup)
    })
    return new Servers(server, directory, yield* Effect.forEach([...primaries, ...replicas], connect))
  })

const connect = Effect.fnUntraced(function* ({ ports, url }: EngineNode, index: number) {
  const connection = yield* Effect.acquireRelease(
    Effect.sync(() => new Redis(url, { commandTimeout: 15_000 }).on("error", () => undefined)),
    (open) => Effect.sync(() => open.disconnect())
  )
  const id = String(yield* Effect.promise(() => connection.call("CLUSTER", "MYID")))
  return { id, shard: index % shardCount, address: `127.0.0.1:${ports["client"]}`, connection } satisfies Node
})

/** The rights that the manual asks for, and no others. */
const rights = {
  agent: "+info +config|get +config|set +cluster|shards +cluster|nodes +cluster|info +cluster|slot-stats",
  replication: "+psync +replconf +ping",
  valkey: {
    agent: "+cluster|getslotmigrations +cluster|migrateslots",
    replication: "+cluster|syncslots +@write +select ~*"
  },
  redis: { agent: "+cluster|migration", replication: "" }
}

const yesOrNo = (isOn: boolean): string => (isOn ? "yes" : "no")

const configuration = (server: Server, setup: Setup): string => `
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
  /** The first primaries, by shard, and then the first replicas. */
  readonly nodes: ReadonlyArray<Node>
  readonly #server: Server

  constructor(server: Server, directory: string, nodes: ReadonlyArray<Node>) {
    this.#server = server
    this.directory = directory
    this.nodes = nodes
  }

  /** The slot map as a client loads it, from the first server that gives it. */
  async slotMap(): Promise<ReadonlyArray<Range>> {
    for (const { connection } of this.nodes) {
      const reply = await connection.call("CLUSTER", "SLOTS").catch(() => undefined)
      if (reply === undefined) continue
      return (reply as ReadonlyArray<[number, number, [string, number, string]]>).map(
        ([first, last, [, , id]]) => ({ slots: last - first + 1, primary: this.#nodeOf(id) })
      )
    }
    throw new Error("no server gives the slot map")
  }

  /** The jobs that this server was told to run: Valkey's as their source, Redis's as their target. */
  async jobsAt({ connection }: Node): Promise<ReadonlyArray<ListedJob>> {
    const { command, completed, fields, operation } = jobLists[this.#server]
    const reply = (await connection.call("CLUSTER", ...command)) as ReadonlyArray<ReadonlyArray<unknown>>
    return reply
      .map((entry) => (name: string) => String(entry[entry.indexOf(name) + 1]))
      .filter((field) => field("operation") === operation)
      .map((field) => ({
        name: field(fields.name),
        from: this.#nodeOf(field(fields.source)).shard,
        to: this.#nodeOf(field(fields.target)).shard,
        slots: countSlots(field(fields.slots)),
        isCompleted: field("state") === completed
      }))
  }

  /** The right that `setRight` takes from the user. Redis's servers need no rights at each other, so there it is always the agents'. */
  rightOf(user: User): string {
    if (this.#server === "redis") return "cluster|migration"
    return user === "agent" ? "cluster|migrateslots" : "cluster|syncslots"
  }

  /** Takes a right that moves need from the user, or gives it back, on every server. */
  async setRight(user: User, isGranted: boolean): Promise<void> {
    const name = this.#server === "valkey" && user === "replication" ? "replication" : agentLogin.username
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
  [...ranges.matchAll(/(\d+)-(\d+)/g)].reduce(
    (sum, [, first, last]) => sum + Number(last) - Number(first) + 1,
    0
  )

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
