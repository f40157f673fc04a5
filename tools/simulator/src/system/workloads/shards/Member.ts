/** One process of the workload `shards`, and what it exchanges with the others. */
import type { RunningShards } from "@coterie/rebalancer/runShards"

import type { CallKind, ProcessReport } from "../../promises/shards/History.ts"
import type { Process } from "../../world/Process.ts"
import type { Ledger } from "./Ledger.ts"

/** A call, or a stream that may resume. */
export interface Question {
  readonly id: string
  readonly kind: CallKind | "resuming" | "plain"
}

/** An answer to a call, or an item of a stream. */
export interface Answer {
  readonly id: string
  readonly position?: number | undefined
}

/** The state of a shard: the length of its list in the ledger. */
export interface Copy {
  readonly shard: number
  length: number
  isClosed: boolean
}

/** The shards as the workload uses them. A read's question is its id. */
export type Shards = RunningShards<Question, Answer, Error, string, Readonly<Copy> & { readonly id: string }>

/** A process with the settings of its run. */
export interface Member {
  readonly process: Process
  readonly record: (report: ProcessReport) => void
  readonly ledger: Ledger
  /** One key of each shard, in the order of the shards. */
  readonly keys: ReadonlyArray<string>
  readonly leaseMillis: number
  readonly handOverMillis: number
  readonly hasState: boolean
  /** The share of callbacks that misbehave. */
  readonly badShare: number
  /** For each shard, functions that record whether an earlier owner would still act if it ran now. */
  readonly probes: Map<number, Array<() => void>>
}
