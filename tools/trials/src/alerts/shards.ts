/** Three processes that share shards with standbys, over SQLite. */
import { existsSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { type EngineProcess, freePorts } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleProgram } from "../harness/bundleProgram.ts"
import { makeProgram, trialFolder } from "./Program.ts"
import { type Cluster, during, type Fault, until } from "./Scenario.ts"

/** Starts the processes; they end with the scope. */
export const startShards = Effect.gen(function* () {
  const folder = yield* trialFolder
  const program = yield* bundleProgram(new URL("shardHost.ts", import.meta.url))
  const ports = yield* Effect.promise(() => freePorts(3))
  const hosts = yield* Effect.forEach(ports, (port, index) => {
    const id = `p${index + 1}`
    return makeProgram([program, id, String(port), folder], { id, logPath: join(folder, `${id}.log`) })
  })
  const restart = Effect.fnUntraced(function* (host: EngineProcess) {
    const ready = join(folder, `${host.spec.id}.ready`)
    yield* Effect.promise(() => host.stop(30_000))
    rmSync(ready, { force: true })
    host.start()
    yield* until(`${host.spec.id} is ready`, () => Promise.resolve(existsSync(ready)))
  })
  const restartAll = Effect.forEach(hosts, restart, { concurrency: "unbounded" })
  yield* restartAll

  const flag = (name: string) =>
    during(
      Effect.sync(() => writeFileSync(join(folder, name), "")),
      Effect.sync(() => rmSync(join(folder, name)))
    )
  const lockStore = Effect.acquireRelease(
    Effect.sync(() => new DatabaseSync(join(folder, "rooms.db"), { timeout: 30_000 })),
    (database) => Effect.sync(() => database.close())
  ).pipe(Effect.map((database) => database.exec("BEGIN EXCLUSIVE")))
  const drainAll = Effect.sync(() => hosts.map((host) => host.signal("SIGUSR2")))

  const faults: ReadonlyArray<Fault> = [
    { name: "handlers hang", alerts: ["CoterieShardCallsFailing"], cause: flag("handlers-hang") },
    { name: "copies cannot catch up", alerts: ["CoterieShardsWithoutStandby"], cause: flag("copies-fail") },
    {
      name: "the store is locked",
      alerts: ["CoterieShardsStopped"],
      mayFire: ["CoterieShardsWithoutOwner"],
      cause: lockStore
    },
    {
      name: "every process is drained",
      alerts: ["CoterieShardsWithoutOwner"],
      mayFire: ["CoterieShardsStopped"],
      cause: during(drainAll, restartAll)
    },
    {
      name: "a shard's work throws",
      alerts: ["CoterieShardsFailing"],
      isQuick: true,
      cause: flag("work-fails")
    }
  ]
  return {
    targets: ports.map((port) => `127.0.0.1:${port}`),
    rollingRestart: Effect.as(Effect.forEach(hosts, restart), []),
    faults
  } satisfies Cluster
})
