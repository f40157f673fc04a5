/**
 * Starts clusters of Valkey, or of Redis: primaries that share the slots evenly, each with its replicas, all on
 * loopback.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { Duration, Effect, type Scope } from "effect"

import { redisRequest } from "../client/redis.ts"
import type { EngineStartError } from "../EngineError.ts"
import type { EngineNode } from "../EngineNode.ts"
import { freePorts } from "../freePorts.ts"
import { launchCluster, type LaunchOptions, type NodePlan } from "../launchCluster.ts"
import { type NotYet, pollUntil } from "../pollUntil.ts"

/** Options of a cluster; the defaults make three primaries without replicas. */
export interface ValkeyClusterOptions extends LaunchOptions {
  /** Number of primaries that share the slots. Default 3. */
  readonly primaries?: number
  /** Number of replicas per primary. Default 0. */
  readonly replicasPerPrimary?: number
  /** Silence after which a node counts as failing. Default 2 s. */
  readonly nodeTimeout?: Duration.Input
  /** Number of further servers, which run but have not met the cluster. They count after the replicas. Default 0. */
  readonly spares?: number
  /** Address that the nodes listen on, or that of each node. Default 127.0.0.1. */
  readonly host?: string | ((node: number) => string)
  /** Password of the default user, also between the nodes. Default none. */
  readonly password?: string
  /** Further lines for the configuration file of each node; nodes count from 0, primaries first. */
  readonly extraConfiguration?: (node: number) => string
}

/** A running cluster; every node has the ports `client` and `bus`. */
export interface ValkeyCluster {
  /** The nodes that began as primaries, in the order of their slots. */
  readonly primaries: ReadonlyArray<EngineNode>
  /** The nodes that began as replicas: those of the first primary, then those of the second, and so on. */
  readonly replicas: ReadonlyArray<EngineNode>
  /** The servers that have not met the cluster. */
  readonly spares: ReadonlyArray<EngineNode>
  /** Sends one command to a node and answers its reply in the shapes of RESP2; a failure is a defect. */
  readonly command: (node: EngineNode, name: string, ...words: ReadonlyArray<string>) => Effect.Effect<unknown>
  /** Folder of logs and data. */
  readonly directory: string
}

const slotCount = 16_384

/** Starts a cluster and waits until every node serves and every replica follows its primary. Ends with the scope. */
export const startValkeyCluster = (options?: ValkeyClusterOptions) => startCluster("valkey", options)

/** The same with Redis, 7.0 or later. */
export const startRedisCluster = (options?: ValkeyClusterOptions) => startCluster("redis", options)

/** The same with a Redis that moves slots atomically: 8.8, as the installer brings it. */
export const startRedis8Cluster = (options?: ValkeyClusterOptions) => startCluster("redis8", options)

const startCluster = (
  engine: "valkey" | "redis" | "redis8",
  options: ValkeyClusterOptions = {}
): Effect.Effect<ValkeyCluster, EngineStartError, Scope.Scope> =>
  Effect.gen(function* () {
    const primaryCount = options.primaries ?? 3
    const size = primaryCount * (1 + (options.replicasPerPrimary ?? 0))
    const launched = yield* launchCluster(engine, options, async ({ directory, program }) => {
      const nodes = await planNodes({ program, directory, size: size + (options.spares ?? 0), options })
      const primaries = nodes.slice(0, primaryCount)
      return {
        nodes,
        join: () => joinNodes(primaries, nodes.slice(primaryCount, size)),
        ready: async () => firstReason(nodes.slice(0, size).map((node) => notReady(node, size)))
      }
    })
    const nodes = launched.nodes.map(({ node }) => node)
    const clients = new Map(launched.nodes.map(({ node, plan }) => [node.id, plan.send]))
    return {
      directory: launched.directory,
      primaries: nodes.slice(0, primaryCount),
      replicas: nodes.slice(primaryCount, size),
      spares: nodes.slice(size),
      command: (node, ...words) => Effect.promise(async () => clients.get(node.id)?.(words))
    } satisfies ValkeyCluster
  })

/** How a node starts, and how to reach it. */
export interface ValkeyPlan extends NodePlan {
  readonly host: string
  readonly send: (words: ReadonlyArray<string>) => Promise<unknown>
}

interface PlanParts {
  readonly program: string
  readonly directory: string
  readonly size: number
  readonly options: ValkeyClusterOptions
}

const planNodes = async (parts: PlanParts): Promise<ReadonlyArray<ValkeyPlan>> => {
  const { directory, options, program, size } = parts
  const ports = await freePorts(2 * size)
  return Array.from({ length: size }, (_, index): ValkeyPlan => {
    const id = `n${index + 1}`
    const host = typeof options.host === "function" ? options.host(index) : (options.host ?? "127.0.0.1")
    const data = join(directory, "data", id)
    mkdirSync(data)
    const client = ports[2 * index] ?? 0
    const bus = ports[2 * index + 1] ?? 0
    const configurationPath = join(directory, `${id}.conf`)
    writeFileSync(configurationPath, configuration({ index, host, client, bus, data, options }))
    const send = sender(host, client, options.password)
    return {
      id,
      url: `redis://${host.includes(":") ? `[${host}]` : host}:${client}`,
      ports: { client, bus },
      host,
      send,
      process: { command: [program, configurationPath] },
      ready: async () => {
        const info = String(await send(["CLUSTER", "INFO"]))
        const serves = info.includes("cluster_state:ok") || info.includes("cluster_known_nodes:1\r")
        return serves ? undefined : summary(info)
      }
    }
  })
}

interface ConfigurationParts {
  readonly index: number
  readonly host: string
  readonly client: number
  readonly bus: number
  readonly data: string
  readonly options: ValkeyClusterOptions
}

const configuration = ({ index, host, client, bus, data, options }: ConfigurationParts): string => `
bind ${host}
port ${client}
dir ${data}
save ""
appendonly yes
repl-diskless-sync-delay 0
cluster-enabled yes
cluster-config-file nodes.conf
cluster-port ${bus}
cluster-node-timeout ${Duration.toMillis(Duration.fromInputUnsafe(options.nodeTimeout ?? "2 seconds"))}
${options.password === undefined ? "" : `requirepass ${options.password}\nmasterauth ${options.password}`}
${options.extraConfiguration?.(index) ?? ""}
`

/** Sends one command on a connection of its own, which also works while nodes come and go. */
export const sender =
  (host: string, port: number, password: string | undefined) =>
  (words: ReadonlyArray<string>): Promise<unknown> =>
    redisRequest({ host, port, password }, words, 5000)

/** Shares the slots among the primaries, and gives each its replicas. */
export const joinNodes = async (
  primaries: ReadonlyArray<ValkeyPlan>,
  replicas: ReadonlyArray<ValkeyPlan>
): Promise<void> => {
  const [first, ...others] = [...primaries, ...replicas]
  const share = slotCount / primaries.length
  for (const [index, { send }] of primaries.entries()) {
    const range = [Math.round(index * share), Math.round((index + 1) * share) - 1].map(String)
    await send(["CLUSTER", "SET-CONFIG-EPOCH", String(index + 1)])
    await send(["CLUSTER", "ADDSLOTSRANGE", ...range])
  }
  for (const { host, ports } of others) {
    await first?.send(["CLUSTER", "MEET", host, String(ports["client"]), String(ports["bus"])])
  }
  for (const [index, replica] of replicas.entries()) {
    const primary = primaries[Math.floor((index * primaries.length) / replicas.length)]
    const id = String(await primary?.send(["CLUSTER", "MYID"]))
    await untilKnown(replica, id)
    await replica.send(["CLUSTER", "REPLICATE", id])
  }
}

/** A node learns of the others by gossip, some 100 ms after they met. */
const untilKnown = (node: ValkeyPlan, id: string): Promise<void> =>
  pollUntil(async () => (String(await node.send(["CLUSTER", "NODES"])).includes(id) ? undefined : `${id} is unknown`), {
    timeoutMillis: 10_000
  })

/** Why a node does not yet serve in a cluster of this size. */
export const notReady = async (node: ValkeyPlan, size: number): Promise<NotYet> => {
  const info = String(await node.send(["CLUSTER", "INFO"]))
  if (!info.includes("cluster_state:ok") || !info.includes(`cluster_known_nodes:${size}\r`)) {
    return `node ${node.id} says ${summary(info)}`
  }
  const replication = String(await node.send(["INFO", "replication"]))
  return replication.includes("master_link_status:down") ? `node ${node.id} has no primary yet` : undefined
}

const summary = (info: string): string => info.replaceAll("\r\n", " ").slice(0, 120)

const firstReason = async (reasons: ReadonlyArray<Promise<NotYet>>): Promise<NotYet> =>
  (await Promise.all(reasons)).find((reason) => reason !== undefined)
