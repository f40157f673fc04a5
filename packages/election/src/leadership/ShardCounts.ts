/**
 * Where a cluster remembers the number of shards of each kind. With another number, keys would be looked for in the
 * wrong shards. It belongs to the election, because every kind has one, whichever way the program has built it.
 */
import type { Effect } from "effect"

/** The numbers of shards that outlast a stop of all processes. */
export interface ShardCounts {
  /** The stored number of this kind and its place, such as "the store", or undefined if none is stored. */
  read(
    kind: string
  ): Effect.Effect<{ readonly shards: number; readonly place: string } | undefined, { readonly message: string }>
  /**
   * Stores the number, and stores it again whenever it is lost. It retries until it is interrupted or has nothing left
   * to do.
   */
  keep(kind: string, shards: number): Effect.Effect<void>
}
