/** One system's service: its processes, its own PostgreSQL server, and what the processes report. */
import { freePorts, pollUntil, type Postgres, startPostgres } from "@coterie/tools-engines"
import { now } from "@coterie/tools-trials/harness/now"
import { Effect } from "effect"

import { ShardProcesses } from "../shards/ShardProcesses.ts"
import type { Request } from "./core/figures.ts"
import { createCounters } from "./counters.ts"
import type { Report, ServiceSettings } from "./protocol.ts"

/** Which service to start. */
export interface ServiceOptions extends Pick<ServiceSettings, "shards" | "loadMillis" | "hasClients" | "hasState"> {
  /** The path that `bundleProgram` gave. */
  readonly program: string
}

/** A service that runs. Its waits reject with `PollTimeout`. */
export interface Service {
  readonly processes: ShardProcesses
  /** The store, which also holds the data. */
  readonly postgres: Postgres
  readonly calls: ReadonlyArray<Request>
  readonly reads: ReadonlyArray<Request>
  /** When each load began. */
  readonly loads: ReadonlyArray<number>
  /** Starts a process, and waits until it says that it is ready. */
  readonly start: (name: string) => Promise<void>
  /**
   * Waits until every shard is loaded at its owner, and nothing moves or loads any more. In a rollout the shares may be
   * uneven.
   */
  readonly atRest: (state?: { readonly isInRollout: boolean }) => Promise<void>
}

/** The processes that a service begins with. */
export const firstProcesses = ["a", "b", "c"] as const

const pollOptions = { timeoutMillis: 90_000, intervalMillis: 20 }

/** Starts the database. The processes that are started later end with the scope too. */
export const startService = Effect.fnUntraced(function* ({ program, ...options }: ServiceOptions) {
  const postgres = yield* startPostgres()
  yield* postgres.query(createCounters(options.shards))
  const names: ReadonlyArray<string> = firstProcesses
  const ports = yield* Effect.promise(() => freePorts(names.length))
  const calls: Array<Request> = []
  const reads: Array<Request> = []
  const loads: Array<number> = []
  const ready = new Set<string>()
  const command = (self: string) => {
    const settings: ServiceSettings = {
      ...options,
      self,
      database: postgres.url,
      port: ports[names.indexOf(self)] ?? 0
    }
    return [program, JSON.stringify(settings)]
  }
  const onLine = (name: string, line: string): void => {
    if (!line.startsWith('{"_tag"')) return
    const report = JSON.parse(line) as Report
    if (report._tag === "Ready") ready.add(name)
    else if (report._tag === "Load") loads.push(report.at)
    else (report._tag === "Call" ? calls : reads).push(report)
  }
  const processes = yield* Effect.acquireRelease(
    Effect.sync(() => new ShardProcesses(options.shards, command, onLine)),
    (started) => Effect.promise(() => started.close())
  )
  const waits = waitsOf(processes, ready, () => now() < (loads.at(-1) ?? 0) + options.loadMillis + 1000)
  return { processes, postgres, calls, reads, loads, ...waits } satisfies Service
})

const waitsOf = (
  processes: ShardProcesses,
  ready: Set<string>,
  isLoading: () => boolean
): Pick<Service, "start" | "atRest"> => ({
  start: (name) => {
    ready.delete(name)
    processes.start(name)
    return pollUntil(() => (ready.has(name) ? undefined : `${name} is not ready`), pollOptions)
  },
  atRest: async ({ isInRollout } = { isInRollout: false }) => {
    const settled = () => processes.settled(isInRollout ? 0 : 0.5)
    await settled()
    await pollUntil(() => (isLoading() ? "shards are loading" : undefined), pollOptions)
    await settled()
  }
})
