import { freePorts, startPostgres } from "@coterie/tools-engines"
import { tempDirectory } from "@coterie/tools-trials/harness/directories"
import { Effect } from "effect"

import { forkProgram } from "../harness/forkProgram.ts"
import type { EndSettings, Order, Round } from "./streamProcess.ts"
import type { SystemName } from "./streamSystems.ts"

/** Starts a writer and two readers, and gives a function that times a round at the slower reader, in µs. */
export const startSystem = Effect.fnUntraced(function* (system: SystemName) {
  const [port = 0] = yield* Effect.promise(() => freePorts(1))
  const place = {
    port,
    folder: yield* tempDirectory("streams"),
    server: system === "Effect Cluster" ? (yield* startPostgres()).url : ""
  }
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
    const millis = yield* askReaders<number>({ _tag: "Await", messages: round.messages })
    return 1000 * Math.max(...millis)
  })
})
