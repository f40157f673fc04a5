/**
 * Failover after a crash that the leader's machine can prove. The lease is long, so that it cannot expire while a
 * process restarts.
 */
import { setTimeout as sleep } from "node:timers/promises"

import { type ContenderCluster, startContenders } from "@coterie/tools-trials/election/contenderCluster"
import { failoverTiming } from "@coterie/tools-trials/election/settings"
import { Effect } from "effect"

import type { ElectionSystem } from "./systems.ts"

/** Who proves the death: a contender on the same machine, or the restarted process. */
export type Witness = "survivor" | "restart"

const timing = { heartbeatMillis: 1000, leaseMillis: 10_000 }

/** A younger leader may have died of its work, so its lease would be waited out. */
const settleMillis = 11_500

const once = async (cluster: ContenderCluster, witness: Witness): Promise<number | undefined> => {
  await cluster.agreed()
  await sleep(settleMillis)
  return witness === "survivor" ? cluster.failover("kill") : cluster.restartLeader()
}

/** The times of so many failovers, in ms. After a restart, they count from when the new process has loaded. */
export const provenFailovers = Effect.fnUntraced(function* (
  system: Exclude<ElectionSystem, { readonly kind: "etcd" }>,
  witness: Witness,
  rounds: number
) {
  const store = system.kind === "lease" ? (yield* system.store.start(failoverTiming)).place : undefined
  const cluster = yield* startContenders({ timing, areApart: witness === "restart", ...(store && { store }) })
  return yield* Effect.replicateEffect(
    Effect.promise(() => once(cluster, witness)),
    rounds
  )
}, Effect.scoped)
