/** What the benchmark and its processes agree on: settings as one JSON argument, and reports as JSON lines. */
import process from "node:process"

import type { OwnedShards } from "../shards/settings.ts"
import type { Request } from "./core/figures.ts"

/** A process's only argument. */
export interface ServiceSettings {
  readonly self: string
  /** URL of the PostgreSQL database that holds the data and the leases. */
  readonly database: string
  readonly shards: number
  /** How long a shard takes to load. */
  readonly loadMillis: number
  /** Whether the process calls all shards throughout. */
  readonly hasClients: boolean
  /** For Coterie: whether the program uses `state`, with one standby. */
  readonly hasState: boolean
  /** For Effect's cluster: the runner's port. */
  readonly port: number
}

/** What a process says besides which shards it has. */
export type Report =
  | { readonly _tag: "Ready" }
  /** It begins to load a shard. */
  | { readonly _tag: "Load"; readonly at: number }
  | ({ readonly _tag: "Call" | "Read" } & Request)

/** A call or read that takes longer has failed. */
export const timeoutMillis = 5000

/** Writes one line to the benchmark. */
export const report = (line: Report | OwnedShards): void => void process.stdout.write(`${JSON.stringify(line)}\n`)
