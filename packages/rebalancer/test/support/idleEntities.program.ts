/** Takes a number of keys and an idle time. Calls each key once, and prints how the heap has grown when all have closed. */
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"

import { Console, Effect, Schedule } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"

import { ShardKind } from "../../src/index.ts"

const keys = Number(process.argv[2])
const callers = 250

setFlagsFromString("--expose-gc")
const heapBytes = Effect.sync(() => (runInNewContext("gc")(), process.memoryUsage().heapUsed))

const Things = ShardKind.make({ name: "things", shards: 32, rpcs: RpcGroup.make(Rpc.make("Touch")) })
let closed = 0
const thing = () =>
  Effect.as(
    Effect.addFinalizer(() => Effect.sync(() => closed++)),
    { Touch: () => Effect.void }
  )

const touchShare = Effect.fnUntraced(function* (caller: number) {
  for (let key = caller; key < keys; key += callers) yield* Things.client(`${key}`, { timeout: "1 minute" }).Touch()
})

await Effect.gen(function* () {
  yield* Things.use(({ ready }) => ready)
  const beforeBytes = yield* heapBytes
  yield* Effect.forEach(Array(callers).keys(), touchShare, { concurrency: "unbounded" })
  const live = keys - closed
  const liveBytes = (yield* heapBytes) - beforeBytes
  yield* Effect.repeat(Effect.void, { until: () => closed === keys, schedule: Schedule.spaced("100 millis") })
  yield* Console.log(JSON.stringify({ live, liveBytes, idleBytes: (yield* heapBytes) - beforeBytes }))
}).pipe(
  Effect.provide(Things.layerLocal({ run: () => Things.entities(thing, { idle: process.argv[3] as "1 second" }) })),
  Effect.runPromise
)
