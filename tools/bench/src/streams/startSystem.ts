import { freePorts, startPostgres, startRedisCluster } from "@coterie/tools-engines"
import { tempDirectory } from "@coterie/tools-trials/harness/directories"
import { Effect } from "effect"

import { forkProgram } from "../harness/forkProgram.ts"
import type { EndSettings, Order, Received, Round } from "./streamProcess.ts"
import type { SystemName } from "./streamSystems.ts"

const serverOf = Effect.fnUntraced(function* (system: SystemName) {
  if (system === "Effect Cluster") return (yield* startPostgres()).url
  if (system !== "Socket.IO with Redis") return ""
  return (yield* startRedisCluster({ primaries: 1 })).primaries[0]?.url ?? ""
})

/** Starts a writer and two readers, and gives the way to measure a round at the slower reader. */
export const startSystem = Effect.fnUntraced(function* (system: SystemName) {
  const [port = 0] = yield* Effect.promise(() => freePorts(1))
  const place = { port, folder: yield* tempDirectory("streams"), server: yield* serverOf(system) }
  const start = (role: EndSettings["role"]) =>
    forkProgram<Order>(new URL("streamProcess.ts", import.meta.url), {
      system,
      role,
      place
    } satisfies EndSettings)
  const writer = yield* start("writer")
  const readers = yield* Effect.all([start("reader"), start("reader")], { concurrency: 2 })
  const askReaders = <A>(order: Order) => Effect.forEach(readers, ({ ask }) => ask<A>(order))
  while ((yield* askReaders<boolean>({ _tag: "Greet" })).includes(false))
    yield* Effect.andThen(writer.ask({ _tag: "Greet" }), Effect.sleep(200))
  return Effect.fnUntraced(function* (round: Round) {
    yield* writer.ask({ _tag: "Write", ...round })
    const received = yield* askReaders<Received>({ _tag: "Await", messages: round.messages })
    return {
      perSecond: (1000 * round.messages) / Math.max(...received.map(({ millis }) => millis)),
      p99Millis: Math.max(...received.map(({ p99Millis }) => p99Millis))
    }
  })
})
