/** Three processes that share shards with standbys, over SQLite. */
import { existsSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"

import { freePorts } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleProgram } from "../harness/bundleProgram.ts"
import { logDirectory } from "../harness/directories.ts"
import { makeLauncher } from "../harness/Launcher.ts"
import type { Program } from "../harness/Program.ts"
import { waitUntil } from "../harness/waiting.ts"
import { type Cluster, during, type Fault } from "./Scenario.ts"

/** Starts the processes; they end with the scope. */
export const startShards = Effect.gen(function* () {
  const folder = yield* logDirectory("alerts")
  const program = yield* bundleProgram(new URL("shardHost.ts", import.meta.url))
  const ports = yield* Effect.promise(() => freePorts(3))
  const launcher = yield* makeLauncher(program, folder)
  const hosts = new Map<string, Program>()
  const restart = Effect.fnUntraced(function* (port: number, index: number) {
    const id = `p${index + 1}`
    const ready = join(folder, `${id}.ready`)
    yield* Effect.promise(async () => hosts.get(id)?.stop(30_000))
    rmSync(ready, { force: true })
    hosts.set(id, launcher.run([id, String(port), folder], { logPath: join(folder, `${id}.log`) }))
    yield* waitUntil(`${id} is ready`, () => Promise.resolve(existsSync(ready)))
  })
  const restartAll = Effect.forEach(ports, restart, { concurrency: "unbounded" })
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
  const drainAll = Effect.sync(() => hosts.forEach((host) => host.signal("SIGUSR2")))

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
    rollingRestart: Effect.as(Effect.forEach(ports, restart), []),
    faults
  } satisfies Cluster
})
