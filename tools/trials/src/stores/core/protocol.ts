/** What the trial and its replicas tell each other. */
import type { JobReport } from "@coterie/tools-simulator/promises/jobs"
import type { LeaderReport } from "@coterie/tools-simulator/promises/leader"
import type { ProcessReport } from "@coterie/tools-simulator/promises/shards/History"

/** The application's PostgreSQL, and the manual's code for its writes. */
export interface Database {
  readonly url: string
  readonly poolSize: number
  readonly guard: string
  readonly fence: string
  readonly update: string
}

/** What a replica is started with. */
export interface ReplicaSettings {
  readonly self: string
  readonly store: string
  readonly jobs: number
  readonly periodMillis: number
  readonly jobMillis: number
  /** A key of each shard. */
  readonly keys: ReadonlyArray<string>
  readonly database: Database | undefined
}

/** After `dying`, the replica opens transactions and ends none of them. */
export type Order = { readonly kind: "tick"; readonly tick: number } | { readonly kind: "dying" }

export type Report =
  | { readonly of: "job"; readonly report: JobReport }
  | { readonly of: "leader"; readonly report: LeaderReport }
  | { readonly of: "shards"; readonly report: ProcessReport }
  | { readonly of: "ready" | "openTransaction" }
  /** Work has lost its lease. */
  | { readonly of: "interrupted"; readonly work: string }
  /** Work has done its write. */
  | { readonly of: "worked"; readonly work: string }
  | { readonly of: "log"; readonly line: string }

/** A report, with its replica and the time on the machine's monotonic clock. */
export type Event = Report & { readonly process: string; readonly at: number }
