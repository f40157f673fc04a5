/** The clusters that the trial restarts. */
import {
  type EngineKind,
  type EngineName,
  type EngineNode,
  type EngineStartError,
  locate,
  locateOther,
  startChangingCluster,
  startRedisSetup,
  startValkeyCluster,
  version
} from "@coterie/tools-engines"
import { Effect, type Scope } from "effect"

import { addSingleReplicas } from "./singleReplicas.ts"

/** A running cluster. */
export interface Cluster {
  readonly directory: string
  readonly nodes: ReadonlyArray<EngineNode>
  /** The nodes that a client knows. Default: all. */
  readonly entries?: ReadonlyArray<EngineNode>
  /** What has become wrong with the data that it was started with. */
  readonly damage?: Effect.Effect<ReadonlyArray<string>>
}

/** A cluster, and how it is restarted. */
export interface Scenario {
  readonly engine: EngineName
  readonly kind: EngineKind
  /** What sets it apart, for the table. */
  readonly remark?: string
  /** What the command stops. Default: one node. */
  readonly by?: "host"
  /** The flags that `restart` must ask for. */
  readonly flags?: ReadonlyArray<string>
  /** The program that the nodes run until they restart. Default: the engine's. */
  readonly upgradesFrom?: () => string | undefined
  readonly start: (program: string) => Effect.Effect<Cluster, EngineStartError, Scope.Scope>
}

const raft = (kind: "rqlite" | "etcd" | "nats"): Scenario => ({
  engine: kind,
  kind,
  start: (program) =>
    Effect.map(startChangingCluster(kind, { program }), ({ directory, nodes }) => ({
      directory,
      nodes: [...nodes.values()]
    }))
})

/** Each host has a primary, and the replica of another host's primary. */
const hostOf = (node: number): string => `127.0.0.${11 + (node < 3 ? node : (node + 1) % 3)}`

const inMemoryOnHosts = {
  host: hostOf,
  extraConfiguration: (node: number) =>
    [
      "appendonly no",
      "repl-diskless-load swapdb",
      "protected-mode no",
      `bind-source-addr ${hostOf(node)}`,
      `cluster-announce-ip ${hostOf(node)}`
    ].join("\n")
}

const sharded = (engine: EngineName, options: Partial<typeof inMemoryOnHosts> = {}): Scenario => ({
  engine,
  kind: "valkey",
  start: (program) =>
    Effect.map(
      startValkeyCluster({ program, replicasPerPrimary: 1, nodeTimeout: "15 seconds", ...options }),
      ({ directory, primaries, replicas }) => ({ directory, nodes: [...primaries, ...replicas] })
    )
})

const sentinel: Scenario = {
  engine: "redis",
  kind: "sentinel",
  remark: "with Sentinel, no persistence",
  start: (program) =>
    Effect.map(
      startRedisSetup({ engine: "redis", program, topology: "sentinel", downAfterMillis: 5000 }),
      ({ directory, sentinels, servers }) => ({
        directory,
        nodes: [...servers, ...sentinels].map(({ node }) => node),
        entries: sentinels.map(({ node }) => node)
      })
    )
}

/** By the names on the command line. */
export const scenarios = {
  rqlite: raft("rqlite"),
  etcd: raft("etcd"),
  nats: raft("nats"),
  "nats-single": {
    ...raft("nats"),
    remark: "with single replicas",
    flags: ["--allow-downtime"],
    start: (program) =>
      Effect.flatMap(raft("nats").start(program), (cluster) =>
        Effect.map(addSingleReplicas(cluster.nodes[0]?.url ?? ""), (damage) => ({ ...cluster, damage }))
      )
  },
  valkey: sharded("valkey"),
  "valkey-hosts": { ...sharded("valkey", inMemoryOnHosts), remark: "by host, no persistence", by: "host" },
  redis: sharded("redis"),
  sentinel,
  "nats-upgrade": { ...raft("nats"), upgradesFrom: () => locateOther("nats") },
  "redis-upgrade": { ...sharded("redis8"), upgradesFrom: () => locate("redis") }
} satisfies Readonly<Record<string, Scenario>>

/** Such as "nats 2.11.9 to 2.15.3". */
export const titleOf = ({ engine, remark, upgradesFrom }: Scenario): string =>
  [
    engine.replace(/\d$/, ""),
    ...(upgradesFrom === undefined ? [] : [version(engine, upgradesFrom()), "to"]),
    version(engine),
    ...(remark === undefined ? [] : [remark])
  ].join(" ")
