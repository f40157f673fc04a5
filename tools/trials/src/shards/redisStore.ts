/**
 * The trial's lease in Redis or Valkey. Sentinels and Cluster nodes announce addresses, so the servers are on a machine
 * of the WAN, behind no relay.
 */
import type { Wan } from "@coterie/tools-wan"
import { Effect } from "effect"

import {
  flush,
  type RedisSetupName,
  renewReplicas,
  restartPrimary,
  startRedis,
  stopReplication
} from "../harness/redisSetups.ts"
import type { TrialStore } from "./leaseStores.ts"

/** Starts the servers on the WAN's last machine. */
export const redisStore = Effect.fnUntraced(function* (name: RedisSetupName, wan: Wan) {
  const machine = wan.node(wan.nodes.length - 1)
  const setup = yield* startRedis(name, [machine, machine, machine])
  const { url } = setup
  const runFork = Effect.runForkWith(yield* Effect.context())
  return {
    url,
    optionsAt: (store) => ({ store }),
    relays: wan.nodes.slice(0, -1).map(({ index }) => ({
      url,
      setCut: (partitioned) => void runFork(wan.setPair(index, machine.index, { partitioned }))
    })),
    outage: "primary down",
    takeDown: (millis) => restartPrimary(setup, millis),
    empty: flush(setup),
    restart: Effect.orDie(restartPrimary(setup, 0)),
    stopReplication: Effect.map(stopReplication(setup), ({ failOver }) => Effect.orDie(failOver)),
    administer: Effect.orDie(renewReplicas(setup)),
    // The failover takes the place of a restore.
    backUp: Effect.void,
    isBackupOutdated: Effect.succeed(true),
    restore: Effect.void
  } satisfies TrialStore
})
