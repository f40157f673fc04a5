/**
 * One entity's state in memory, which changes only after the database has.
 *
 * Updates take turns, and each names the version that it replaces. An update inside a user's transaction takes no turn.
 * Suppose that it did, while another update holds the turn and waits for the transaction's lock, or for its connection:
 * neither could go on. So it reads and writes the row in the transaction, and leaves the memory alone.
 *
 * A `SqlClient` reports a commit, but no rollback. So from then on the memory is _unsettled_, until the row has been
 * read again: after the commit, at the end of the call, before the next update, or after a second. That read waits for
 * the transaction.
 */
import { Effect, Option, PubSub, Scope, Semaphore, Stream } from "effect"

import type { EntityRow, UserTransaction } from "./EntityRecords.ts"
import { refused } from "./refusals.ts"
import type { KeyWrite, ShardClaim, StoreError } from "./ShardClaim.ts"
import type { Decoded, StateCodec } from "./stateCodec.ts"

/** What a state needs from its entity. */
export interface StateHost {
  readonly key: string
  readonly shard: ShardClaim
  readonly scope: Scope.Scope
  /** The deadline to store with the state that `current` returns now, given the one that is stored. */
  readonly deadline: (stored: number | undefined) => number | undefined
  readonly onChange: () => void
  /** The memory may be out of date, so the entity must close. */
  readonly onBroken: () => void
}

/** A state, and its row if it has one. */
interface Snapshot<A> {
  readonly state: Decoded<A>
  readonly row: EntityRow | undefined
}

/** Returns a result and the next state; `None` deletes the row. */
export type Change<A, B> = (state: A) => readonly [B, Option.Option<A>]

/** A fiber of the entity has no call whose end would settle the memory. */
const unsettledMillis = 1000

const versionOf = ({ row }: Pick<Snapshot<unknown>, "row">): number => row?.version ?? 0

const changedElsewhere = () => refused("the entity's row was changed by another program, or restored")

export class KeptState<A> {
  readonly #host: StateHost
  readonly #codec: StateCodec<A>
  readonly #initial: Decoded<A>
  readonly #turn = Semaphore.makeUnsafe(1)
  readonly #values: PubSub.PubSub<A>
  #committed: Snapshot<A>
  /** Stands in for the committed state while the host works out a deadline. */
  #proposed: Decoded<A> | undefined
  /** No version is used twice, so that a write cannot mistake a row that was deleted and made again. */
  #highestVersion: number
  #isWriting = false
  #isUnsettled = false
  #isWatched = false
  /** How often a transaction has taken the key. */
  #takings = 0
  /** The scope whose end settles the memory. */
  #settlingScope: Scope.Scope | undefined
  /** Orders the updates within each transaction. */
  #transactionTurns: WeakMap<object, Semaphore.Semaphore> | undefined
  #brokenBy: StoreError | undefined
  #isClosed = false

  constructor(
    host: StateHost,
    start: {
      readonly codec: StateCodec<A>
      readonly initial: A
      readonly row: EntityRow | undefined
      readonly values: PubSub.PubSub<A>
    }
  ) {
    this.#host = host
    this.#codec = start.codec
    this.#initial = start.codec.encode(start.initial)
    this.#values = start.values
    this.#committed = this.#snapshotOf(start.row)
    this.#highestVersion = versionOf(start)
    PubSub.publishUnsafe(this.#values, this.#committed.state.value)
  }

  get current(): A {
    if (this.#brokenBy !== undefined) throw this.#brokenBy
    return (this.#proposed ?? this.#committed.state).value
  }

  get changes(): Stream.Stream<A> {
    return Stream.fromPubSub(this.#values)
  }

  get get(): Effect.Effect<A> {
    return Effect.flatMap(this.#host.shard.records.transaction, (transaction) =>
      transaction === undefined || !this.#isUnsettled
        ? Effect.succeed(this.current)
        : this.change((state) => [state, Option.some(state)])
    )
  }

  change<B>(change: Change<A, B>): Effect.Effect<B> {
    return Effect.flatMap(this.#host.shard.records.transaction, (transaction) => {
      if (transaction === undefined) return this.#inTurn(this.#changeAlone(change))
      const turns = (this.#transactionTurns ??= new WeakMap())
      const turn = turns.getOrInsertComputed(transaction.connection, () => Semaphore.makeUnsafe(1))
      return Effect.orDie(turn.withPermit(this.#changeWithin(transaction, change)))
    })
  }

  /** Waits for the updates in progress, and refuses later ones. */
  get close(): Effect.Effect<void> {
    return this.#turn.withPermit(Effect.sync(() => void (this.#isClosed = true)))
  }

  /** An interruption would leave the outcome unknown, so it waits for the write. Each request has a time limit. */
  #inTurn<B>(effect: Effect.Effect<B, StoreError>): Effect.Effect<B> {
    return this.#turn.withPermit(
      Effect.uninterruptible(Effect.orDie(Effect.mapError(effect, (error) => this.#break(error))))
    )
  }

  #break(error: StoreError): StoreError {
    this.#brokenBy ??= error
    this.#host.onBroken()
    return error
  }

  #checkUsable(): void {
    if (this.#brokenBy !== undefined) throw this.#brokenBy
    if (this.#isClosed) throw new Error("the entity has closed, so its state cannot be updated")
  }

  #snapshotOf(row: EntityRow | undefined): Snapshot<A> {
    return { state: row === undefined ? this.#initial : this.#codec.decode(row.state), row }
  }

  #adopt(snapshot: Snapshot<A>): void {
    const isNew = snapshot.state.text !== this.#committed.state.text
    this.#committed = snapshot
    this.#highestVersion = Math.max(this.#highestVersion, versionOf(snapshot))
    this.#host.onChange()
    if (isNew) PubSub.publishUnsafe(this.#values, snapshot.state.value)
  }

  /** What a change makes of a snapshot; undefined if nothing needs to be written. */
  #next(base: Snapshot<A>, value: Option.Option<A>): Snapshot<A> | undefined {
    if (Option.isNone(value)) return base.row && { state: this.#initial, row: undefined }
    const state = this.#codec.encode(value.value, base.state)
    if (state.text === base.state.text && (base.row !== undefined || value.value === base.state.value)) return undefined
    const alarmAt = this.#deadlineOf(state, base.row?.alarmAt)
    this.#highestVersion = Math.max(this.#highestVersion, versionOf(base)) + 1
    return { state, row: { state: state.text, version: this.#highestVersion, alarmAt } }
  }

  #deadlineOf(state: Decoded<A>, stored: number | undefined): number | undefined {
    this.#proposed = state
    try {
      return this.#host.deadline(stored)
    } finally {
      this.#proposed = undefined
    }
  }

  /** Writes the deadline if the stored one is not the entity's. */
  get storeDeadline(): Effect.Effect<void> {
    return this.#inTurn(
      Effect.gen({ self: this }, function* () {
        yield* this.#settle()
        this.#checkUsable()
        const base = this.#committed
        const alarmAt = this.#host.deadline(base.row?.alarmAt)
        if (base.row === undefined || alarmAt === base.row.alarmAt) return
        const next = { ...base, row: { ...base.row, version: ++this.#highestVersion, alarmAt } }
        if (!(yield* this.#write(base, next))) return yield* changedElsewhere()
      })
    )
  }

  #writeOf(base: Snapshot<A>, next: Snapshot<A>): KeyWrite {
    return { key: this.#host.key, expected: versionOf(base), row: next.row }
  }

  #write(base: Snapshot<A>, next: Snapshot<A>): Effect.Effect<boolean, StoreError> {
    this.#isWriting = true
    return Effect.map(this.#host.shard.write(this.#writeOf(base, next)), (isStored) => {
      this.#isWriting = false
      if (isStored) this.#adopt(next)
      return isStored
    })
  }

  #settle(): Effect.Effect<void, StoreError> {
    return Effect.suspend(() => {
      if (!this.#isUnsettled || this.#isClosed || this.#brokenBy !== undefined) return Effect.void
      const takings = this.#takings
      return Effect.flatMap(this.#host.shard.read(this.#host.key), (row) =>
        Effect.try({
          try: () => {
            this.#adopt(this.#snapshotOf(row))
            this.#isUnsettled = takings !== this.#takings
          },
          catch: changedElsewhere
        })
      )
    })
  }

  #changeAlone<B>(change: Change<A, B>): Effect.Effect<B, StoreError> {
    return Effect.gen({ self: this }, function* () {
      for (;;) {
        const takings = this.#takings
        if (this.#isUnsettled) yield* this.#settle()
        this.#checkUsable()
        const base = this.#committed
        const [result, value] = change(base.state.value)
        const next = this.#next(base, value)
        if (next === undefined || (yield* this.#write(base, next))) return result
        // Only a transaction of this entity may come first.
        if (takings === this.#takings) return yield* changedElsewhere()
      }
    })
  }

  #changeWithin<B>(transaction: UserTransaction, change: Change<A, B>): Effect.Effect<B, StoreError> {
    const { key, shard } = this.#host
    return Effect.gen({ self: this }, function* () {
      // An update outside the transaction can come first only once, because the next one waits to settle.
      for (let attempt = 0; attempt < 3; attempt++) {
        const before = this.#committed
        const row = yield* shard.readInTransaction(key)
        this.#checkUsable()
        const isQuiet = before === this.#committed && !this.#isWriting && !this.#isUnsettled
        if (isQuiet && versionOf({ row }) !== versionOf(before)) break
        this.#takings++
        this.#isUnsettled = true
        yield* this.#settleLater(transaction)
        const base = this.#snapshotOf(row)
        const [result, value] = change(base.state.value)
        const next = this.#next(base, value)
        if (next === undefined) return result
        const write = shard.writeInTransaction(this.#writeOf(base, next))
        if (yield* Effect.tapErrorTag(write, "ShardLost", (error) => Effect.sync(() => this.#break(error))))
          return result
      }
      return yield* this.#break(changedElsewhere())
    })
  }

  #settleLater(transaction: UserTransaction): Effect.Effect<void> {
    // A failure has closed the entity, and its next update or read reports it.
    const settle = Effect.ignoreCause(this.#inTurn(this.#settle()))
    return Effect.gen({ self: this }, function* () {
      yield* transaction.afterCommit(settle)
      if (!this.#isWatched) {
        this.#isWatched = true
        yield* Effect.forkIn(transaction.outside(this.#watch()), this.#host.scope)
      }
      const scope = Option.getOrUndefined(yield* Effect.serviceOption(Scope.Scope))
      if (scope === undefined || scope === this.#settlingScope) return
      this.#settlingScope = scope
      yield* Scope.addFinalizer(
        scope,
        Effect.flatMap(this.#host.shard.records.transaction, (open) => (open === undefined ? settle : Effect.void))
      )
    })
  }

  /** A read that fails closes nothing here, because the transaction may just be long. */
  #watch(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      while (this.#isUnsettled && this.#brokenBy === undefined) {
        yield* Effect.sleep(unsettledMillis)
        yield* Effect.ignore(this.#turn.withPermit(this.#settle()))
      }
      this.#isWatched = false
    })
  }
}
