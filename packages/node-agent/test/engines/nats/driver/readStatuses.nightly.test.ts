import { requireVersions, startNatsCluster } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"

import { userOf } from "../../../../../election/test/support/membersDrivers.ts"
import { driverAt } from "./natsDrivers.ts"
import { askUntilDone, connection } from "./natsRequests.ts"

const eventually = <A, E>(check: Effect.Effect<A, E>) =>
  Effect.retry(check, { schedule: Schedule.spaced("200 millis"), times: 60 })

/**
 * Reads all groups at once, until that agrees with a reading of each. Returns their number, and the requests that it
 * took.
 */
const readAll = Effect.fnUntraced(function* (url: string, options: object) {
  let requests = 0
  const driver = yield* driverAt(url, options, { onRequest: () => requests++ })
  yield* eventually(driver.statuses)
  return yield* Effect.gen(function* () {
    requests = 0
    const statuses = new Map(yield* driver.statuses)
    const cost = requests
    const listed = yield* driver.list
    const each = yield* Effect.forEach(listed, (group) => (group === "meta" ? Effect.undefined : driver.status(group)))
    yield* Effect.try(() => assert.deepStrictEqual([[...statuses.keys()], [...statuses.values()]], [listed, each]))
    return { groups: listed.length, requests: cost }
  }).pipe(eventually)
})

for (const { available, name, program } of requireVersions("nats", "reading many groups"))
  it.live.skipIf(!available)(`${name}: ten times the groups take no more requests`, () =>
    Effect.gen(function* () {
      const { nodes } = yield* startNatsCluster({ program })
      const { url } = nodes[0]
      const nats = yield* connection(url)
      const create = (stream, num_replicas = 3) =>
        askUntilDone(nats, `$JS.API.STREAM.CREATE.${stream}`, {
          name: stream,
          num_replicas,
          storage: "memory"
        })
      const consume = (stream) =>
        askUntilDone(nats, `$JS.API.CONSUMER.CREATE.${stream}.worker`, {
          stream_name: stream,
          config: { durable_name: "worker" }
        })
      const system = { system: userOf("sys") }
      const names = Array.from({ length: 30 }, (_, index) => `S${index + 10}`)

      yield* create("PLAIN", 1)
      yield* Effect.forEach(names.slice(0, 3), (stream) => create(stream))
      assert.deepStrictEqual(yield* readAll(url, {}), { groups: 3, requests: 1 })
      assert.deepStrictEqual(yield* readAll(url, system), { groups: 4, requests: 2 })

      yield* Effect.forEach(names.slice(3), (stream) => create(stream), { concurrency: 8 })
      assert.deepStrictEqual(yield* readAll(url, {}), { groups: 30, requests: 1 })
      yield* Effect.forEach(names.slice(0, 5), consume, { concurrency: 8 })
      assert.deepStrictEqual(yield* readAll(url, system), { groups: 36, requests: 2 })
    })
  )
