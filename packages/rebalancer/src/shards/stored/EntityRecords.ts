/** What a database does for stored entities. `ShardClaim.ts` explains how these operations keep late writes out. */
import { type Effect, Schema } from "effect"

import type { ShardLost } from "../model/ShardLease.ts"

/** The database of stored entities has failed, or has refused a request. */
export class EntityStoreFailed extends Schema.TaggedError<EntityStoreFailed>()("EntityStoreFailed", {
  /** What is wrong, and the remedy if it is known. */
  detail: Schema.String,
  /** False if the database has certainly changed nothing. */
  mayBeStored: Schema.Boolean,
  cause: Schema.optionalKey(Schema.Defect())
}) {
  override get message(): string {
    return this.detail
  }
}

/** One ownership of a shard. */
export interface Ownership {
  readonly kind: string
  readonly shard: number
  /** How many shards the kind has. */
  readonly shards: number
  readonly token: number
  /** The name of the cluster, if it has one. */
  readonly cluster: string | undefined
}

/** What is stored for one key. */
export interface EntityRow {
  /** JSON text. */
  readonly state: string
  /** Above 0, and higher after each write. */
  readonly version: number
  /** The deadline, in whole ms since 1970. */
  readonly alarmAt: number | undefined
}

/** Replaces or deletes one row. */
export interface RowWrite {
  readonly owner: Ownership
  /** What the owner's latest `claim` has returned. A user's transaction needs none, because a claim waits for it. */
  readonly epoch: number | undefined
  readonly key: string
  /** The version that the row must have; 0 if there must be no row. */
  readonly expected: number
  /** Undefined deletes the row. */
  readonly row: EntityRow | undefined
}

/** `fenced`: the shard has another token or epoch. `conflict`: the row has another version. */
export type WriteResult = "stored" | "fenced" | "conflict"

export interface Deadline {
  readonly key: string
  readonly at: number
}

/** A transaction that the user has begun. */
export interface UserTransaction {
  /** The same for all its savepoints. */
  readonly connection: object
  /** Runs the effect after the commit, outside the transaction. After a rollback, or an unknown outcome, it never runs. */
  readonly afterCommit: (effect: Effect.Effect<void>) => Effect.Effect<void>
  /** Keeps the effect out of the transaction. */
  readonly outside: (effect: Effect.Effect<void>) => Effect.Effect<void>
}

/** `read` and `write` join the caller's transaction, if it has one. */
export interface EntityRecords {
  /**
   * Waits for the shard's writes in progress, refuses all later ones with an earlier token or epoch, and returns the
   * new epoch. With another number of shards, it does that for the whole kind, and moves the deadlines.
   */
  readonly claim: (owner: Ownership) => Effect.Effect<number, ShardLost | EntityStoreFailed>
  /** Waits for other transactions that have read the key. In a transaction, it holds the key until that ends. */
  readonly read: (kind: string, key: string) => Effect.Effect<EntityRow | undefined, EntityStoreFailed>
  readonly write: (write: RowWrite) => Effect.Effect<WriteResult, EntityStoreFailed>
  /** One page of a shard's deadlines up to `until`, the earliest first. */
  readonly deadlines: (
    owner: Ownership,
    page: { readonly until: number; readonly after: Deadline | undefined; readonly limit: number }
  ) => Effect.Effect<ReadonlyArray<Deadline>, EntityStoreFailed>
  /** Runs the effect in a transaction, if the shard has this token. No claim succeeds until that has ended. */
  readonly fenced: <A, E, R>(
    owner: Ownership,
    effect: Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E | ShardLost | EntityStoreFailed, R>
  readonly transaction: Effect.Effect<UserTransaction | undefined>
}

/** How long a request to the database may take. */
export const requestMillis = 10_000

/** A transaction that pauses this long is rolled back, so that a dead machine does not block the next owner. */
export const pauseMillisMax = 5000
