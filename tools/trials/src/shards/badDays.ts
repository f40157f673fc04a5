/**
 * The faults of `--bad-days`, for hosts with `storeOutage`: long outages of the store, a maintenance window, and a
 * release whose work throws.
 */
import { eventsOf } from "@coterie/tools-simulator/promises/shards/History"
import { missingService } from "@coterie/tools-simulator/promises/shards/missingService"
import { Effect } from "effect"

import { now } from "../harness/now.ts"
import { drawFrom } from "../harness/randomNumbers.ts"
import { Stuck, waitFor } from "../harness/waiting.ts"
import { shardOptions } from "./protocol.ts"
import { allHosts, type Cluster, recover } from "./startCluster.ts"

const storeOutage = 40_000

/** The lease is longer than in other runs: here no shard may stop, however busy the machine is. */
export const badDayOptions = { lease: 3000, storeOutage } as const

/** Without the option, every shard would have stopped after 8 s. */
const outageMillis = 10_000

/**
 * Goes through the faults, in an order that the seed determines. Fails with `Stuck` when the cluster does not do as
 * promised.
 */
export const goThroughBadDays = Effect.fnUntraced(function* (cluster: Cluster, seed: number) {
  const draw = drawFrom(seed)
  const days = [longOutage, crashInOutage, coordinatorCrash, maintenance, brokenRelease]
  while (days.length > 0) {
    yield* atRest(cluster)
    for (const day of days.splice(draw.below(days.length), 1)) yield* day(cluster, draw.below(6))
  }
  yield* recover(cluster)
})

/** Waits until every host is ready and runs shards. */
const atRest = (cluster: Cluster) =>
  Effect.andThen(
    recover(cluster),
    waitFor(() => {
      const unready = cluster.hosts.names.find((name) => !isReady(cluster, name))
      return unready === undefined ? undefined : `${unready} is not ready`
    })
  )

const isReady = ({ hosts }: Cluster, process: string): boolean =>
  eventsOf(hosts.events(), "Settled").some(({ id }) => id === `${process}-ready`)

const announce = ({ hosts }: Cluster, description: string): number => hosts.record({ _tag: "Fault", description }).at

/** In half of the outages the server goes down. In the others no packet reaches it, and the data stays available. */
const takeStoreAway = Effect.fnUntraced(function* ({ relays, store }: Cluster, variant: number) {
  if (store !== undefined && variant % 2 === 0) return yield* store.takeDown(outageMillis)
  for (const relay of relays) relay.setCut(true)
  yield* Effect.sleep(outageMillis)
  for (const relay of relays) relay.setCut(false)
})

const longOutage = Effect.fnUntraced(function* (cluster: Cluster, variant: number) {
  // The coordinator forgets a dead follower only after a lease and a renewal.
  yield* Effect.sleep(2 * badDayOptions.lease)
  const from = announce(cluster, `no store for ${outageMillis} ms`)
  yield* takeStoreAway(cluster, variant)
  yield* recover(cluster)
  const ended = eventsOf(cluster.hosts.events(), "Ended").filter(({ at }) => at >= from)
  if (ended.length > 0) return yield* new Stuck({ message: `${ended.length} shards stopped during the outage` })
})

/** Shards stop then. The host's next process has not followed the coordinator, and must not take its lease. */
const crashInOutage = Effect.fnUntraced(function* (cluster: Cluster, variant: number) {
  const victim = otherHost(cluster, variant)
  announce(cluster, `no store for ${outageMillis} ms, and kill -9 of ${cluster.hosts.names[victim]} meanwhile`)
  const crash = Effect.delay(replace(cluster, victim, "kill"), 500 * variant)
  yield* Effect.all([takeStoreAway(cluster, variant), crash], { concurrency: 2 })
})

const coordinatorCrash = Effect.fnUntraced(function* (cluster: Cluster) {
  const { hosts } = cluster
  const victim = hosts.coordinator() ?? 0
  const from = announce(cluster, `kill -9 of ${hosts.names[victim]} (coordinator)`)
  yield* cluster.store?.leaveGuardOpen ?? Effect.void
  yield* replace(cluster, victim, "kill")
  yield* waitFor(() => (hosts.coordinator() === undefined ? "no host coordinates" : undefined))
  if (now() - from >= storeOutage) return yield* new Stuck({ message: "the next coordinator waited for storeOutage" })
}, Effect.scoped)

const maintenance = Effect.fnUntraced(function* (cluster: Cluster) {
  const { hosts, store } = cluster
  announce(cluster, "all hosts stop in order, the store is administered, and they start again")
  for (const host of allHosts) yield* Effect.promise(() => hosts.terminate(host))
  yield* store?.administer ?? Effect.void
  const from = now()
  for (const host of allHosts) hosts.start(host)
  yield* atRest(cluster)
  if (now() - from >= storeOutage)
    return yield* new Stuck({ message: "after an orderly stop, the shards waited for storeOutage" })
})

const brokenRelease = Effect.fnUntraced(function* (cluster: Cluster, variant: number) {
  const { hosts } = cluster
  const victim = variant % allHosts.length
  announce(cluster, `a broken release replaces ${hosts.names[victim]}`)
  yield* replace(cluster, victim, "terminate", { isBroken: true })
  const broken = hosts.names[victim] ?? ""
  yield* waitFor(() => {
    const throws = eventsOf(hosts.events(), "Threw").filter(({ process }) => process === broken)
    const hadTrial =
      new Set(throws.map(({ token, shard }) => `${shard} ${token}`)).size >
      new Set(throws.map(({ shard }) => shard)).size
    return hadTrial ? undefined : `${broken} has had no shard on trial`
  })
  const calm = { _tag: "Calm", at: now(), processes: hosts.names.filter((name) => name !== broken) } as const
  yield* waitFor(() => missingService(hosts.events(), calm, shardOptions.shards))
  if (isReady(cluster, broken)) return yield* new Stuck({ message: `${broken} is broken, and became ready` })
  yield* replace(cluster, victim, "terminate")
})

const otherHost = ({ hosts }: Cluster, variant: number): number =>
  ((hosts.coordinator() ?? 0) + 1 + (variant >> 2)) % allHosts.length

const replace = Effect.fnUntraced(function* (
  { hosts }: Cluster,
  host: number,
  end: "kill" | "terminate",
  release: { readonly isBroken?: boolean } = {}
) {
  yield* Effect.promise(() => hosts[end](host))
  hosts.start(host, release)
  yield* waitFor(() => (hosts.isUp(host) ? undefined : `${hosts.names[host]} has not started`))
})
