/**
 * The machinery of one run: three hosts in network namespaces, a PostgreSQL server for their data, and the store of
 * their lease.
 */
import { randomBytes } from "node:crypto"
import { join } from "node:path"

import { shardOfKey } from "@coterie/rebalancer/-/src/shards/core/shardOfKey.ts"
import { type Postgres, startPostgres } from "@coterie/tools-engines"
import { missingService, recoveryMillis } from "@coterie/tools-simulator/promises/shards/missingService"
import { startWan, type Wan } from "@coterie/tools-wan"
import { Effect } from "effect"

import { drawFrom } from "../harness/randomNumbers.ts"
import { isRedis } from "../harness/redisSetups.ts"
import { type Stuck, waitFor } from "../harness/waiting.ts"
import { type HostPlan, Hosts } from "./Hosts.ts"
import { kubernetesStore, postgresStore, type TrialStore } from "./leaseStores.ts"
import { createLedger } from "./ledger.ts"
import { type Place, planStandbys } from "./planFaults.ts"
import { type HostSettings, shardOptions } from "./protocol.ts"
import { redisStore } from "./redisStore.ts"
import { type Relay, startRelay } from "./startRelay.ts"

/** Which cluster to start. */
export interface ClusterOptions {
  readonly place: Place
  readonly seed: number
  /** The path that `bundleHost` gave. */
  readonly program: string
  readonly timing?: HostSettings["timing"]
}

/** What faults act on. */
export interface Cluster {
  readonly place: Place
  readonly hosts: Hosts
  readonly wan: Wan
  readonly postgres: Postgres
  /** Undefined with `peers`. */
  readonly store: TrialStore | undefined
  /** Each host's way to the store; none with `peers`. */
  readonly relays: ReadonlyArray<Relay>
}

/** The hosts' indexes. */
export const allHosts = [0, 1, 2] as const

const nameOf = (host: number): string => "abc".charAt(host)

const candidates = Array.from({ length: 1000 }, (_, index) => `tenant-${index}`)
const keys = Array.from(
  { length: shardOptions.shards },
  (_, shard) => candidates.find((key) => shardOfKey(key, shardOptions.shards) === shard) ?? ""
)

/** Starts everything; it ends with the scope. */
export const startCluster = Effect.fnUntraced(function* (
  { place, program, seed, timing }: ClusterOptions,
  folder: string
) {
  const postgres = yield* startPostgres()
  yield* postgres.query(createLedger)
  // A socket file is reachable from every namespace, so a host that is cut off can still try to write.
  const database = `${postgres.url}?host=${yield* postgres.query("SHOW unix_socket_directories")}`
  const wan = yield* startWan({ nodes: allHosts.length + (isRedis(place) ? 1 : 0), rttMillis: 0 })
  const secret = randomBytes(32).toString("base64")
  const store: TrialStore | undefined =
    place === "peers"
      ? undefined
      : place === "postgres"
        ? postgresStore(postgres)
        : yield* isRedis(place) ? redisStore(place, wan) : kubernetesStore(wan, secret)
  const relays =
    store === undefined
      ? []
      : (store.relays ?? (yield* Effect.forEach(wan.nodes, (node) => startRelay(node, store.url))))
  const peers = Object.fromEntries(wan.nodes.map(({ address, index }) => [nameOf(index), `http://${address}:7070`]))
  const draw = drawFrom(seed)
  const standbys = planStandbys(seed, place)
  const plan = (host: number): HostPlan => {
    const { address, execPrefix } = wan.node(host)
    const self = nameOf(host)
    const meeting =
      store === undefined
        ? { self, peers, secret, stateFile: join(folder, `${self}.state`) }
        : { self, host: address, ...store.optionsAt(relays[host]?.url ?? "") }
    const onSigterm = draw.pick(["nothing", "stop", "drainAndStop"] as const)
    const command = [...execPrefix, process.execPath, program]
    return {
      command,
      settings: { seed: draw.below(2 ** 32), database, keys, standbys, onSigterm, meeting, timing }
    }
  }
  const hosts = yield* Effect.acquireRelease(
    Effect.sync(() => new Hosts(folder, plan)),
    (started) => Effect.promise(() => started.close())
  )
  for (const host of allHosts) hosts.start(host)
  return { place, hosts, wan, postgres, store, relays } satisfies Cluster
})

/** Records that no fault is active, and waits until every shard runs. */
export const recover = ({ hosts }: Cluster): Effect.Effect<void, Stuck> =>
  Effect.suspend(() => {
    const calm = hosts.record({ _tag: "Calm", processes: hosts.names })
    return waitFor(() => missingService(hosts.events(), calm, shardOptions.shards), recoveryMillis)
  })
