/** What clients will notice of a plan, and how far its figures can be trusted. */
import { fewOf, plural } from "@coterie/election/rules"
import type { DecidedPlan } from "@coterie/rebalancer"
import { Effect } from "effect"

import type { ValkeyCluster, ValkeyServers } from "../../../engines/valkey/driver/valkey.ts"
import { idleNotes } from "../core/idleNotes.ts"
import { keySlot } from "../core/keySlot.ts"

/** One sentence each. A server that does not answer adds none. */
export const planNotes = Effect.fnUntraced(
  function* (
    cluster: ValkeyCluster["Service"],
    servers: ValkeyServers["Service"],
    { plan: { moves }, snapshot }: DecidedPlan
  ) {
    if (moves.length === 0) return idleNotes(snapshot)
    const givers = new Set(moves.map(({ from }) => from))
    const moving = new Set(moves.map(({ shard }) => shard))
    // Clients may subscribe at replicas too.
    const addresses = (yield* cluster.shards)
      .filter(({ primary }) => givers.has(primary))
      .flatMap((shard) => (shard.servers ?? []).flatMap(({ address, isOnline }) => (isOnline ? [address] : [])))
    const [found] = yield* Effect.partition(addresses, (address) => servers.shardChannels(address), { concurrency: 8 })
    const named = new Set(found.flatMap(({ names = [] }) => names.filter((name) => moving.has(keySlot(name).slot))))
    const unnamed = found.reduce((sum, { count, names }) => sum + (names === undefined ? count : 0), 0)
    const estimated = yield* cluster.nodeLoadsOnly
    return [
      named.size > 0 &&
        `the plan moves ${plural(named.size, "shard channel")} with subscribers (${fewOf([...named].toSorted())}); ${resubscribe}`,
      unnamed > 0 &&
        `the plan may move some of ${plural(unnamed, "shard channel")} with subscribers (+pubsub|shardchannels tells which); ${resubscribe}`,
      estimated.length > 0 &&
        `AFTER assumes that the slots of a server are alike, because there is no load by slot on ${fewOf(estimated)}`
    ].filter((note) => note !== false)
  },
  Effect.orElseSucceed(() => [])
)

const resubscribe = "their clients get sunsubscribe and must subscribe again"
