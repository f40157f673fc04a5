import { freePorts, selfSigned, startPostgres } from "@coterie/tools-engines"
import { tempDirectory } from "@coterie/tools-trials/harness/directories"
import { Effect } from "effect"

import { forkProgram } from "../harness/forkProgram.ts"
import type { EndSettings, Order, Steady } from "./callProcess.ts"
import type { SystemName } from "./callSystems.ts"
import type { MethodName } from "./methods.ts"

/** How many calls a busy caller has open. */
export const concurrency = 64

const startEnd = (settings: EndSettings) =>
  Effect.map(forkProgram<Order>(new URL("callProcess.ts", import.meta.url), settings), ({ ask }) => ask)

/**
 * V8 goes on optimizing the path of a call for about this many calls. A fixed time would leave the slower systems
 * colder, and charge their samples for the compiler's threads.
 */
const warmUpCalls = 100_000

/** Starts the owner and the caller of a system, each in its own process. They end with the scope. */
export const startPair = Effect.fnUntraced(function* (system: SystemName, method: MethodName) {
  const folder = yield* tempDirectory("calls")
  const [port = 0] = yield* Effect.promise(() => freePorts(1))
  const database = system === "Effect Cluster" ? (yield* startPostgres()).url : ""
  const keys = system.includes("with TLS") ? yield* selfSigned : undefined
  const place = { folder, port, database, ...(keys && { tls: { key: keys.key, cert: keys.certificate } }) }
  const owner = yield* startEnd({ system, method, role: "owner", place })
  const caller = yield* startEnd({ system, method, role: "caller", place })
  // Opens connections, and waits for Effect's cluster to place its shards.
  yield* caller({ _tag: "Burst", calls: concurrency })
  return { owner, caller }
})

/** The same, after the warm-up that every system gets. */
export const startWarmPair = Effect.fnUntraced(function* (system: SystemName, method: MethodName) {
  const pair = yield* startPair(system, method)
  for (let made = 0; made < warmUpCalls;)
    made += (yield* pair.caller<Steady>({ _tag: "Steady", concurrency, millis: 200 })).calls
  return pair
})
