/**
 * Starts Redis or Valkey as a store of leases: one server, a primary and two replicas with three Sentinels, or a
 * Cluster of three and three. Nothing is persisted.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { Effect } from "effect"

import { freePorts } from "../freePorts.ts"
import { launchCluster, type LaunchOptions } from "../launchCluster.ts"
import { type NotYet, pollUntil } from "../pollUntil.ts"
import { joinNodes, notReady, sender, type ValkeyPlan } from "./valkey.ts"

/** How the servers stand to each other. */
export type RedisTopology = "single" | "sentinel" | "cluster"

/** A machine in a network namespace. */
export interface RedisPlacement {
  readonly address: string
  /** Where this process reaches it. */
  readonly underlayAddress: string
  readonly namespace: string
}

/** What to start. */
export interface RedisSetupOptions extends LaunchOptions {
  readonly engine: "redis" | "redis8" | "valkey"
  readonly topology: RedisTopology
  /**
   * Three machines, or six for one process each; a primary and its replicas are on different ones. Default: all on
   * loopback.
   */
  readonly placements?: ReadonlyArray<RedisPlacement>
  /** Silence after which a primary is replaced. Default 1000. */
  readonly downAfterMillis?: number
  /** Further lines for the configuration of each server. */
  readonly extraConfiguration?: string
}

/** The running servers. */
export type RedisSetup = Effect.Success<ReturnType<typeof startRedisSetup>>

interface Plan extends ValkeyPlan {
  /** Index of its placement. */
  readonly machine: number
  readonly isSentinel: boolean
}

/** Starts the servers and waits until a failover could succeed. They end with the scope. */
export const startRedisSetup = Effect.fnUntraced(function* (options: RedisSetupOptions) {
  const { engine, topology } = options
  const launched = yield* launchCluster(engine, options, async (context) => {
    const nodes = await planNodes(options, context)
    const join = async () => {
      // The replica of the primary on one machine is on the next.
      if (topology === "cluster") await joinNodes(nodes.slice(0, 3), [...nodes.slice(4), ...nodes.slice(3, 4)])
    }
    return { nodes, join, ready: () => unsettled(topology, nodes) }
  })
  const plans = launched.nodes.map(({ plan }) => plan)
  const all = launched.nodes.map(({ node, plan }) => ({
    node,
    machine: plan.machine,
    isSentinel: plan.isSentinel,
    /** Sends one command; a failure is a defect. */
    command: (...words: ReadonlyArray<string>) => Effect.promise(() => plan.send(words))
  }))
  const servers = all.filter(({ isSentinel }) => !isSentinel)
  const hosts = plans.filter(({ isSentinel }) => isSentinel === (topology === "sentinel")).map(addressOf)
  return {
    /** The value of the option `store`. */
    url: `redis://${hosts.join(",")}${topology === "sentinel" ? "?sentinel=main" : ""}`,
    /** Folder of logs and data. */
    directory: launched.directory,
    servers,
    sentinels: all.filter(({ isSentinel }) => isSentinel),
    /** Waits until all servers run and agree; gives the primary of the key, and its replicas. */
    settled: Effect.fnUntraced(function* (key: string) {
      yield* Effect.promise(() =>
        pollUntil(() => unsettled(topology, plans), { timeoutMillis: 60_000, intervalMillis: 200 })
      )
      const roles = yield* Effect.promise(() =>
        Promise.all(plans.slice(0, servers.length).map((plan) => roleOf(plan, key)))
      )
      const primary = servers[roles.indexOf("primary")]
      if (primary === undefined) return yield* Effect.die(`no server has ${key}`)
      return {
        primary,
        replicas: servers.filter((_, index) => roles[index] === primary.node.ports["client"])
      }
    })
  }
})

const addressOf = ({ host, ports }: Plan): string => `${host}:${ports["client"]}`

/** `primary` if the server takes writes of the key; for a replica, the port of its primary. */
const roleOf = async ({ send }: Plan, key: string) => {
  const [role, , port] = (await send(["ROLE"])) as ReadonlyArray<unknown>
  if (role !== "master") return port
  return send(["EXISTS", key]).then(
    () => "primary",
    () => undefined
  )
}

const planNodes = async (
  { downAfterMillis = 1000, extraConfiguration = "", placements, topology }: RedisSetupOptions,
  { directory, program }: { readonly directory: string; readonly program: string }
): Promise<ReadonlyArray<Plan>> => {
  const ports = await freePorts(12)
  const hostOf = (machine: number) => placements?.[machine]?.address ?? "127.0.0.1"
  return Array.from({ length: topology === "single" ? 1 : 6 }, (_, index): Plan => {
    const id = `n${index + 1}`
    const machine = index % (placements?.length ?? 3)
    const [client = 0, bus = 0] = ports.slice(2 * index)
    const isSentinel = topology === "sentinel" && index >= 3
    const first = `${hostOf(0)} ${ports[0]}`
    const { namespace, underlayAddress = "127.0.0.1" } = placements?.[machine] ?? {}
    const data = join(directory, "data", id)
    const path = join(directory, `${id}.conf`)
    mkdirSync(data)
    const server = ['save ""', "repl-diskless-sync-delay 0", "repl-ping-replica-period 1", extraConfiguration]
    const own = {
      single: server,
      sentinel: isSentinel
        ? [
            `sentinel monitor main ${first} 2`,
            `sentinel down-after-milliseconds main ${downAfterMillis}`,
            `sentinel failover-timeout main ${3 * downAfterMillis}`
          ]
        : [...server, index === 0 ? "" : `replicaof ${first}`],
      cluster: [
        ...server,
        "cluster-enabled yes",
        `cluster-port ${bus}`,
        `cluster-node-timeout ${downAfterMillis}`,
        "cluster-replica-validity-factor 0",
        "cluster-allow-replica-migration no"
      ]
    }[topology]
    const bind = `bind ${[...new Set([hostOf(machine), underlayAddress])].join(" ")}`
    writeFileSync(path, [bind, "protected-mode no", `port ${client}`, `dir ${data}`, ...own, ""].join("\n"))
    const send = sender(underlayAddress, client, undefined)
    return {
      id,
      machine,
      isSentinel,
      host: hostOf(machine),
      url: `redis://${hostOf(machine)}:${client}`,
      ports: { client, bus },
      // Sentinels learn of the replicas from the primary, and ask it only every 10 s.
      wave: isSentinel ? 2 : Math.min(index, 1),
      send,
      process: {
        command: [program, path, ...(isSentinel ? ["--sentinel"] : [])],
        ...(namespace === undefined ? {} : { namespace })
      },
      ready: async () =>
        /^loading:1|master_link_down_since_seconds:-1/m.test(String(await send(["INFO"]))) && topology === "sentinel"
          ? "not in sync"
          : undefined
    }
  })
}

const unsettled = async (topology: RedisTopology, plans: ReadonlyArray<Plan>): Promise<NotYet> => {
  const infos = await Promise.all(plans.map(async ({ send }) => String(await send(["INFO"]))))
  const count = (pattern: RegExp) => infos.join("").match(pattern)?.length ?? 0
  const replicas = { single: 0, sentinel: 2, cluster: 3 }[topology]
  if (count(/master_link_status:up/g) !== replicas || count(/state=online/g) !== replicas) return "replicas are missing"
  if (topology === "cluster")
    return (await Promise.all(plans.map((plan) => notReady(plan, plans.length)))).find((reason) => reason !== undefined)
  const primary = plans.find((_, index) => infos[index]?.includes("connected_slaves:2") === true)
  if (topology === "single") return undefined
  const agreed = new RegExp(`status=ok,address=${primary && addressOf(primary)},slaves=2,sentinels=3`, "g")
  return count(agreed) === 3 ? undefined : "the Sentinels do not agree"
}
