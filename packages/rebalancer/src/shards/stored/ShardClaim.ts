/**
 * Keeps late writes out of the database, for one ownership of a shard.
 *
 * A write can arrive long after it was sent. Suppose that ann's entity sends her first update, and then its process is
 * paused, or only its connection breaks. The next entity, here or at a new owner, finds no row and tells a caller so.
 * Now the update arrives. No version can refuse it, because there is still no row.
 *
 * So the database keeps a token and an _epoch_ for each shard, and each write must name both. A _claim_ waits for the
 * writes in progress, stores the owner's token, and raises the epoch. An owner claims before its first read, and again
 * before the first read after a write whose outcome it does not know. What it reads is then final.
 *
 * A new epoch also refuses the writes of the shard's other keys that are on their way. They are sent again.
 */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { type Context, Deferred, Effect, Exit } from "effect"

import { ClusterName, ShardCount } from "../model/KindFacts.ts"
import { ShardLease, type ShardLost } from "../model/ShardLease.ts"
import {
  type Deadline,
  type EntityRecords,
  type EntityRow,
  type EntityStoreFailed,
  type Ownership,
  requestMillis,
  type RowWrite
} from "./EntityRecords.ts"
import { lost, timedOut } from "./refusals.ts"

export type StoreError = ShardLost | EntityStoreFailed

export type KeyWrite = Pick<RowWrite, "expected" | "key" | "row">

const pageSize = 1000

const inTime = Effect.timeoutOrElse({ duration: requestMillis, orElse: () => Effect.fail(timedOut(requestMillis)) })

const higherToken =
  'the database has a higher token for a shard that this process owns; if that lasts, see "The database refuses an owner" in docs/reference/stored-state.md'

const claims = new WeakMap<object, ShardClaim>()

export class ShardClaim {
  readonly records: EntityRecords
  readonly owner: Ownership
  readonly #lease: ShardLease["Service"]
  /** Undefined while a claim is needed. */
  #epoch: number | undefined
  #claiming: Deferred.Deferred<number, StoreError> | undefined

  /** The claim of the current lease. It outlives a `run` that fails, as that run's writes may. */
  static readonly of = Effect.fnUntraced(function* (records: EntityRecords) {
    const lease = yield* ShardLease
    const known = claims.get(lease)
    if (known?.records === records) return known
    const shards = yield* ShardCount
    if (shards === undefined) return yield* Effect.die(new Error("a shard can be claimed only in the run of a kind"))
    const { kind, shard, token } = lease
    const claim = new ShardClaim(records, lease, { kind, shard, shards, token, cluster: yield* ClusterName })
    claims.set(lease, claim)
    return claim
  })

  private constructor(records: EntityRecords, lease: ShardLease["Service"], owner: Ownership) {
    this.records = records
    this.#lease = lease
    this.owner = owner
  }

  /** Claims the shard, unless the last claim still holds. All callers share one attempt, which outlives them. */
  readonly epoch: Effect.Effect<number, StoreError> = Effect.withFiber(({ context }) =>
    this.#epoch === undefined ? this.#claim(context) : Effect.succeed(this.#epoch)
  )

  read(key: string): Effect.Effect<EntityRow | undefined, StoreError> {
    return inTime(Effect.andThen(this.epoch, this.records.read(this.owner.kind, key)))
  }

  /** Returns false if the row has another version. */
  write(write: KeyWrite): Effect.Effect<boolean, StoreError> {
    const send: Effect.Effect<boolean, StoreError> = Effect.flatMap(this.epoch, (epoch) =>
      this.records.write({ ...write, owner: this.owner, epoch }).pipe(
        Effect.onExit((exit) => Effect.sync(() => isConclusive(exit) || this.#forget(epoch))),
        Effect.flatMap((result) => (result === "fenced" ? send : Effect.succeed(result === "stored")))
      )
    )
    return inTime(send)
  }

  /** In a transaction nothing is claimed, because a claim would wait for that transaction. */
  readInTransaction(key: string): Effect.Effect<EntityRow | undefined, StoreError> {
    return inTime(this.records.read(this.owner.kind, key))
  }

  writeInTransaction(write: KeyWrite): Effect.Effect<boolean, StoreError> {
    return Effect.flatMap(inTime(this.records.write({ ...write, owner: this.owner, epoch: undefined })), (result) => {
      if (result !== "fenced") return Effect.succeed(result === "stored")
      this.doubt()
      return Effect.fail(lost(this.owner))
    })
  }

  /** Claims again at the next request. A database that lacks this owner's token may just have been restored. */
  doubt(): void {
    this.#epoch = undefined
  }

  readonly deadlines = (until: Date): Effect.Effect<ReadonlyArray<Deadline>, StoreError> =>
    Effect.gen({ self: this }, function* () {
      yield* this.epoch
      const all: Array<Deadline> = []
      for (;;) {
        const page = { until: until.getTime(), after: all.at(-1), limit: pageSize }
        const found = yield* inTime(this.records.deadlines(this.owner, page))
        all.push(...found)
        if (found.length < pageSize) return all
      }
    })

  #forget(epoch: number): void {
    if (this.#epoch === epoch) this.#epoch = undefined
  }

  #claim(services: Context.Context<never>): Effect.Effect<number, StoreError> {
    if (this.#claiming !== undefined) return Deferred.await(this.#claiming)
    const claiming = Deferred.makeUnsafe<number, StoreError>()
    this.#claiming = claiming
    const { kind: name, shard, token } = this.owner
    const warn = logSeldom(`higher token: ${name}`)(Effect.logWarning(higherToken, { name, shard, token }))
    const attempt = this.#lease.check.pipe(
      Effect.andThen(Effect.tapErrorTag(this.records.claim(this.owner), "ShardLost", () => warn)),
      Effect.onExit((exit) =>
        Effect.sync(() => {
          this.#claiming = undefined
          this.#epoch = Exit.isSuccess(exit) ? exit.value : undefined
          Deferred.doneUnsafe(claiming, exit)
        })
      ),
      Effect.ignore
    )
    Effect.runForkWith(services)(attempt)
    return Deferred.await(claiming)
  }
}

/** Whether the epoch still holds, and nothing can be on its way under it. */
const isConclusive = (exit: Exit.Exit<string, EntityStoreFailed>): boolean =>
  Exit.isSuccess(exit)
    ? exit.value !== "fenced"
    : exit.cause.reasons.every((reason) => reason._tag === "Fail" && !reason.error.mayBeStored)
