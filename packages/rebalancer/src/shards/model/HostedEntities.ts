/** How operators reach the entities of a process. Nothing here waits for a key's turn. */
import { Context, type Effect } from "effect"

import type { CloseOutcome, EntityStanding } from "./entityReports.ts"

export type KeyStanding = Omit<EntityStanding, "owner">

/** The entities of one shard. */
export interface ShardEntities {
  readonly open: () => number
  readonly inspect: (key: string) => KeyStanding
  /** The keys that have a problem. */
  readonly troubled: () => ReadonlyArray<KeyStanding>
  readonly busiest: (limit: number) => ReadonlyArray<KeyStanding>
  /** Closes the key's entity, and says whether it has gone within a second. */
  readonly close: (key: string) => Effect.Effect<CloseOutcome>
}

/** By the name of the kind, and then by shard. */
export type HostedEntities = Map<string, Map<number, ShardEntities>>

/** Undefined outside a cluster. */
export const HostedEntities = Context.Reference<HostedEntities | undefined>(
  "@coterie/rebalancer/shards/HostedEntities",
  { defaultValue: () => undefined }
)
