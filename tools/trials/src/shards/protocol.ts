/** What the trial and its hosts agree on. */

import type { CallKind } from "@coterie/tools-simulator/promises/shards/History"

/** Options of `runShards` in every host. The lease is short, so that a run takes well under a minute. */
export const shardOptions = { name: "trial", shards: 12, lease: "1 second", handOver: 1000 } as const

/** A host's only argument, as JSON. */
export interface HostSettings {
  /** Its name in the history. */
  readonly process: string
  readonly seed: number
  readonly historyFile: string
  /** URL of the database that takes the fenced writes. */
  readonly database: string
  /** One key of each shard, in the order of the shards. */
  readonly keys: ReadonlyArray<string>
  /** The option `standbys`; undefined for shards without state. */
  readonly standbys: number | undefined
  /** Options of `runShards` in place of `shardOptions`, or beyond them. */
  readonly timing?: { readonly lease: number; readonly storeOutage: number } | undefined
  /** Whether the work of every shard throws at its start. */
  readonly isBroken?: boolean
  /** What the program does on SIGTERM. With `nothing` it has no listener, and `runShards` ends the process. */
  readonly onSigterm: "nothing" | "stop" | "drainAndStop"
  readonly meeting:
    | { readonly self: string; readonly store: string; readonly host: string; readonly secret?: string }
    | {
        readonly self: string
        readonly peers: Readonly<Record<string, string>>
        readonly stateFile: string
        readonly secret: string
      }
}

/** An order to a host. */
export type Command =
  | { readonly _tag: "Block"; readonly millis: number }
  | {
      readonly _tag: "Burst"
      /** The ids of its calls begin with this. */
      readonly prefix: string
      readonly count: number
      /** Taken in turn. */
      readonly kinds: ReadonlyArray<CallKind>
      readonly timeoutMillis: number
    }
