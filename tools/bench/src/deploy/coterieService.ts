/** A process of the service on `runShards`, with or without `state`. All timing is Coterie's default. */
import { once } from "node:events"
import process from "node:process"

import { shardOfKey } from "@coterie/rebalancer"
import { type OwnedShard, runShards } from "@coterie/rebalancer/runShards"

import { connectCounters, type Counter } from "./counters.ts"
import { counterState } from "./counterState.ts"
import { report, type ServiceSettings, timeoutMillis } from "./protocol.ts"
import { keysOf, startClients } from "./startClients.ts"

const settings = JSON.parse(process.argv[2] ?? "") as ServiceSettings
const { database, hasClients, hasState, self, shards } = settings
const counters = connectCounters(settings)

const owned = new Set<number>()
let coordinates = false
const reportOwned = (): void => report({ owned: [...owned], coordinates })

const serve = (shard: number, { answer, signal }: OwnedShard<null, number>, raise: () => Promise<number>): void => {
  if (signal.aborted) return
  answer(raise)
  owned.add(shard)
  reportOwned()
  signal.addEventListener("abort", () => {
    owned.delete(shard)
    reportOwned()
  })
}

const stopping = new AbortController()
const options = {
  name: "counters",
  shards,
  self,
  store: database,
  host: "127.0.0.1",
  expect: 3,
  signal: stopping.signal
}
const service = hasState
  ? await runShards<null, number, Error, null, Counter, null, number>({
      ...options,
      standbys: 1,
      // The other systems load their ten shards at once. The default of 2 makes a restart longer, and no call slower.
      loadsAtOnce: 10,
      state: counterState(counters),
      run: (shard, own) => {
        serve(shard, own, () => counters.raise(shard, own.token).then(own.catchUp))
      }
    })
  : await runShards<null, number, Error, null, never, null, number>({
      ...options,
      run: async (shard, own) => {
        await counters.fence(shard, own.token)
        const counter = await counters.load(shard, own.signal)
        serve(shard, own, async () => (counter.value = await counters.raise(shard, own.token)))
      }
    })

await service.ready()
const keys = keysOf(shards, (key) => shardOfKey(key, shards))
const call = (shard: number) => service.call(keys[shard] ?? "", null, { timeout: timeoutMillis })
const read = (shard: number) => service.read(keys[shard] ?? "", null, { level: "bounded_staleness:2" })
const clients = hasClients
  ? [startClients("Call", shards, call), ...(hasState ? [startClients("Read", shards, read)] : [])]
  : []

const reportCoordinator = (): void => {
  const isLeader = /^\w*election_is_leader(\{.*\})? 1$/m.test(service.metrics())
  if (isLeader === coordinates) return
  coordinates = isLeader
  reportOwned()
}
// Before `Ready`, because `kill -9` may choose its victim at once. The cost at rest must not include the polling.
reportCoordinator()
if (hasClients) setInterval(reportCoordinator, 1000).unref()
report({ _tag: "Ready" })

// As an HTTP service does: it finishes its requests, and then hands its shards over.
await once(process, "SIGTERM")
await Promise.all(clients.map((stop) => stop()))
stopping.abort()
await service.ended
