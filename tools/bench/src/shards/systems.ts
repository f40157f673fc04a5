/** What shards are compared with, each as three processes on loopback. */
import { join } from "node:path"
import { fileURLToPath } from "node:url"

import { type EngineStartError, freePorts, startPostgres } from "@coterie/tools-engines"
import { bundleProgram } from "@coterie/tools-trials/harness/bundleProgram"
import { tempDirectory } from "@coterie/tools-trials/harness/directories"
import { Effect, type Scope } from "effect"

import type { HostSettings, RunnerSettings } from "./settings.ts"
import { ShardProcesses } from "./ShardProcesses.ts"

const processNames = ["a", "b", "c"] as const

/** A system by the name that tables give it. */
export interface ShardSystem {
  readonly name: string
  /** Its name for `--system`. */
  readonly id: string
  /** Whether one of its processes coordinates the others. */
  readonly coordinates: boolean
  /** Starts its processes; they end with the scope. With `areApart`, each acts as if it had a machine of its own. */
  start(shards: number, areApart: boolean): Effect.Effect<ShardProcesses, EngineStartError, Scope.Scope>
}

const script = (name: string): string => fileURLToPath(new URL(name, import.meta.url))

const started = (processes: ShardProcesses) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      for (const name of processNames) processes.start(name)
      return processes
    }),
    () => Effect.promise(() => processes.close())
  )

const portsByName = Effect.map(
  Effect.promise(() => freePorts(processNames.length)),
  (ports): Readonly<Record<string, number>> =>
    Object.fromEntries(processNames.map((name, index) => [name, ports[index] ?? 0]))
)

const coterie = (
  name: string,
  id: string,
  storeIn: (directory: string) => Effect.Effect<string | undefined, EngineStartError, Scope.Scope>
): ShardSystem => ({
  name,
  id,
  coordinates: true,
  start: Effect.fnUntraced(function* (shards, areApart) {
    const ports = yield* portsByName
    const states = yield* tempDirectory("shards")
    const machines = yield* tempDirectory("machines", "/dev/shm")
    const store = yield* storeIn(states)
    // From the sources, a restart would count the compilation of the modules that are loaded on demand.
    const program = yield* bundleProgram(new URL("shardHost.ts", import.meta.url))
    return yield* started(
      new ShardProcesses(shards, (self) => {
        const machine = join(machines, areApart ? self : "all")
        const settings: HostSettings = { self, shards, ports, store, machine, stateFile: join(states, self) }
        return [program, JSON.stringify(settings)]
      })
    )
  })
})

/** Coterie, and Effect's own cluster over PostgreSQL. All have their default timing. */
export const shardSystems: ReadonlyArray<ShardSystem> = [
  coterie("Coterie", "coterie", () => Effect.undefined),
  coterie("Coterie on SQLite", "sqlite", (directory) => Effect.succeed(`sqlite:${join(directory, "app.db")}`)),
  coterie("Coterie on PostgreSQL", "postgres", () => Effect.map(startPostgres(), ({ url }) => url)),
  {
    name: "Effect Cluster",
    id: "effect",
    coordinates: false,
    start: Effect.fnUntraced(function* (shards) {
      const ports = yield* portsByName
      const { url } = yield* startPostgres()
      return yield* started(
        new ShardProcesses(shards, (name) => {
          const settings: RunnerSettings = { shards, port: ports[name] ?? 0, database: url }
          return [script("effectRunner.ts"), JSON.stringify(settings)]
        })
      )
    })
  }
]
