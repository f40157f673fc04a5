/** Makes one fault happen, and returns when it is over. The cluster may still be recovering then. */
import { Effect } from "effect"

import { waitFor } from "../harness/waiting.ts"
import type { Fault } from "./planFaults.ts"
import { allHosts, type Cluster, recover } from "./startCluster.ts"

/** Injects the fault, during a burst of calls. */
export const injectFault = Effect.fnUntraced(function* (cluster: Cluster, fault: Fault) {
  const { hosts } = cluster
  const { kind, millis, variant } = fault
  const victim = victimOf(cluster, fault)
  const strike = (what: string) => announce(cluster, fault, victim, what)
  switch (kind) {
    case "kill":
      yield* strike("kill -9 of HOST")
      yield* Effect.promise(() => hosts.kill(victim))
      // In half of the runs the new process comes back while the old one's leases still run.
      yield* Effect.sleep(((variant % 2) * millis) / 2)
      return yield* restart(cluster, victim)
    case "terminate":
      yield* strike("SIGTERM to HOST")
      yield* Effect.promise(() => hosts.terminate(victim))
      return yield* restart(cluster, victim)
    case "pause":
      yield* strike(`SIGSTOP to HOST for ${millis} ms`)
      return yield* pause(cluster, [victim], millis)
    case "block":
      yield* strike(`event loop of HOST blocked for ${millis} ms`)
      hosts.send(victim, { _tag: "Block", millis })
      return yield* Effect.sleep(millis)
    case "cut": {
      const links = cutOf(cluster, fault)
      yield* strike(`HOST cut off for ${millis} ms: ${links.name}`)
      yield* setCut(cluster, victim, links, true)
      yield* Effect.sleep(millis)
      return yield* setCut(cluster, victim, links, false)
    }
    case "hang":
    case "throw":
    case "unsendable":
      yield* strike(`100 handlers for HOST: ${kind}`)
      hosts.send(victim, { _tag: "Burst", prefix: kind, count: 100, kinds: [kind], timeoutMillis: millis })
      return yield* Effect.sleep(200)
    case "storeDown":
      yield* strike(`${outageOf(cluster)} for ${millis} ms`)
      return yield* takeStoreDown(cluster, victim, millis)
    case "emptied":
    case "restored":
    case "restarted":
    case "failedOver":
    case "rotated":
      return yield* changeStore(cluster, kind, strike)
  }
})

const changeStore = Effect.fnUntraced(function* (
  cluster: Cluster,
  kind: "emptied" | "restored" | "restarted" | "failedOver" | "rotated",
  strike: (what: string) => Effect.Effect<void>
) {
  const { store } = cluster
  if (store === undefined) return
  switch (kind) {
    case "emptied":
      yield* strike("lease deleted")
      return yield* forget(cluster, store.empty)
    case "restored":
      if (!(yield* store.isBackupOutdated)) yield* beginNewTerm(cluster)
      yield* strike("lease restored from the start of the run")
      return yield* forget(cluster, store.restore)
    case "restarted":
      yield* strike("primary restarted without its data")
      return yield* forget(cluster, store.restart ?? Effect.void)
    case "failedOver": {
      const failOver = yield* store.stopReplication ?? Effect.succeed(Effect.void)
      yield* beginNewTerm(cluster)
      yield* strike("failover to a replica that lacks the new term")
      return yield* forget(cluster, failOver)
    }
    case "rotated":
      yield* strike("token rotated, and the old one revoked")
      return yield* store.rotateToken ?? Effect.void
  }
})

/** Starts a burst for the fault to strike in, and records the fault. `HOST` in `what` stands for the victim. */
const announce = Effect.fnUntraced(function* ({ hosts }: Cluster, fault: Fault, victim: number, what: string) {
  const kinds = ["read", "read", "write", "read", "lateWrite"] as const
  const caller = fault.variant % allHosts.length
  hosts.send(caller, { _tag: "Burst", prefix: fault.kind, count: 300, kinds, timeoutMillis: 2000 })
  yield* Effect.sleep(fault.millis % 50)
  const role = victim === hosts.coordinator() ? " (coordinator)" : ""
  hosts.record({ _tag: "Fault", description: what.replace("HOST", `${hosts.names[victim]}${role}`) })
})

const victimOf = ({ hosts }: Cluster, { victim }: Fault): number => {
  const coordinator = hosts.coordinator() ?? 0
  return victim === "coordinator" ? coordinator : (coordinator + 1 + victim) % allHosts.length
}

const restart = Effect.fnUntraced(function* ({ hosts }: Cluster, host: number) {
  hosts.start(host)
  yield* waitFor(() => (hosts.isUp(host) ? undefined : `${hosts.names[host]} has not started`))
})

const pause = Effect.fnUntraced(function* ({ hosts }: Cluster, victims: ReadonlyArray<number>, millis: number) {
  for (const host of victims) hosts.signal(host, "SIGSTOP")
  yield* Effect.sleep(millis)
  for (const host of victims) hosts.signal(host, "SIGCONT")
})

/** The last two differ from the others only with a store. */
const cuts = [
  { name: "all packets", out: true, in: true, store: true },
  { name: "packets to the other hosts", out: true, in: false, store: false },
  { name: "packets from the other hosts", out: false, in: true, store: false },
  { name: "packets to and from the other hosts", out: true, in: true, store: false },
  { name: "packets to and from the store", out: false, in: false, store: true }
] as const

const cutOf = ({ place }: Cluster, { variant }: Fault) =>
  cuts[variant % (place === "peers" ? 3 : cuts.length)] ?? cuts[0]

const setCut = Effect.fnUntraced(function* (
  { relays, wan }: Cluster,
  victim: number,
  links: (typeof cuts)[number],
  partitioned: boolean
) {
  if (links.store) relays[victim]?.setCut(partitioned)
  for (const other of allHosts.filter((host) => host !== victim)) {
    if (links.out) yield* wan.setLink(victim, other, { partitioned })
    if (links.in) yield* wan.setLink(other, victim, { partitioned })
  }
})

const outageOf = ({ store }: Cluster): string => store?.outage ?? "all peers but HOST stopped"

/** With `peers`, the majority of the hosts is the store. */
const takeStoreDown = Effect.fnUntraced(function* (cluster: Cluster, survivor: number, millis: number) {
  const majority = allHosts.filter((host) => host !== survivor)
  yield* cluster.store?.takeDown(millis) ?? pause(cluster, majority, millis)
})

/** A backup with the present term has forgotten nothing, so a new coordinator must take over first. */
const beginNewTerm = Effect.fnUntraced(function* (cluster: Cluster) {
  const { hosts } = cluster
  const coordinator = hosts.coordinator() ?? 0
  hosts.record({ _tag: "Fault", description: `SIGTERM to ${hosts.names[coordinator]}, for a new term` })
  yield* Effect.promise(() => hosts.terminate(coordinator))
  yield* restart(cluster, coordinator)
  yield* recover(cluster)
})

/**
 * Only the store forgets; the fenced data stays. No other fault follows until the old leases have run out and the
 * shards run again, because tokens are safe only while a process that remembers them reaches the new coordinator.
 */
const forget = Effect.fnUntraced(function* (cluster: Cluster, loss: Effect.Effect<unknown>) {
  yield* loss
  yield* Effect.sleep(2500)
  yield* recover(cluster)
})
