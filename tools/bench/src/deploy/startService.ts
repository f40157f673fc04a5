/** One system's service: its processes, its own PostgreSQL server, and what the processes report. */
import { freePorts, pollUntil, type Postgres, startPostgres } from "@coterie/tools-engines"
import { now } from "@coterie/tools-trials/shards/protocol"
import { Effect } from "effect"

import { ShardProcesses } from "../shards/ShardProcesses.ts"
import type { Request } from "./core/figures.ts"
import { createCounters } from "./counters.ts"
import type { Report, ServiceSettings } from "./protocol.ts"

/** Which service to start. */
export interface ServiceOptions extends Pick<ServiceSettings, "shards" | "loadMillis" | "hasClients" | "hasState"> {
  /** The path that `bundleProgram` gave. */
  readonly program: string
  /** Whether the store is a server of its own. Default false. */
  readonly hasOwnStore?: boolean
}

/** A service that runs. Its waits reject with `PollTimeout`. */
export interface Service {
  readonly processes: ShardProcesses
  /** The store, which by default also holds the data. */
  readonly postgres: Postgres
  readonly calls: ReadonlyArray<Request>
  readonly reads: ReadonlyArray<Request>
  /** When each load began. */
  readonly loads: ReadonlyArray<number>
  /** Starts a process, and waits until it says that it is ready. */
  readonly start: (name: string, timeoutMillis?: number) => Promise<void>
  /**
   * Waits until every shard is loaded at its owner, and nothing moves or loads any more. In a rollout the shares may be
   * uneven.
   */
  readonly atRest: (state?: { readonly isInRollout: boolean }) => Promise<void>
}

/** The processes that a service begins with. */
export const firstProcesses = ["a", "b", "c"] as const

/** The process that joins them. */
export const fourthProcess = "d"

/** The processes of the next release. */
export const nextProcesses = ["e", "f", "g"] as const

/** The processes of a release whose work throws. */
export const brokenProcesses = ["x", "y", "z"] as const

const pollOptions = { timeoutMillis: 90_000, intervalMillis: 20 }

/** Starts the database. The processes that are started later end with the scope too. */
export const startService = Effect.fnUntraced(function* ({ hasOwnStore = false, program, ...options }: ServiceOptions) {
  const postgres = yield* startPostgres()
  yield* postgres.query(createCounters(options.shards))
  const store = hasOwnStore ? yield* startPostgres() : undefined
  const names: ReadonlyArray<string> = [...firstProcesses, fourthProcess, ...nextProcesses, ...brokenProcesses]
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
      store: store?.url,
      isBroken: brokenProcesses.some((name) => name === self),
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
  return { processes, postgres: store ?? postgres, calls, reads, loads, ...waits } satisfies Service
})

const waitsOf = (
  processes: ShardProcesses,
  ready: Set<string>,
  isLoading: () => boolean
): Pick<Service, "start" | "atRest"> => ({
  start: (name, timeoutMillis = pollOptions.timeoutMillis) => {
    ready.delete(name)
    processes.start(name)
    return pollUntil(() => (ready.has(name) ? undefined : `${name} is not ready`), {
      ...pollOptions,
      timeoutMillis
    })
  },
  atRest: async ({ isInRollout } = { isInRollout: false }) => {
    const settled = () => processes.settled(isInRollout ? 0 : 0.5)
    await settled()
    await pollUntil(() => (isLoading() ? "shards are loading" : undefined), pollOptions)
    await settled()
  }
})
