/** An entity's state, which Coterie stores for it. */
import { Context, Effect, Option, PubSub, type Schema, Scope, type Stream } from "effect"

import type { ShardLost } from "../model/ShardLease.ts"
import type { EntityStoreFailed } from "./EntityRecords.ts"
import type { EntityStore } from "./EntityStore.ts"
import { KeptState, type StateHost } from "./KeptState.ts"
import { EntityStateInvalid, stateCodec } from "./stateCodec.ts"

/**
 * The stored state of one entity. An update returns once it is stored, and joins the caller's transaction if there is
 * one. If the write fails, that is a defect, and the entity closes. Updates run one at a time, in order. Their
 * functions must be pure, because they may be called again.
 */
export interface EntityState<A> {
  /** The latest committed state. Use it in `alarmAt`. */
  readonly current: A
  /** Like `current`, but inside a transaction it includes that transaction's updates. */
  readonly get: Effect.Effect<A>
  /** The current state, and then each committed change. */
  readonly changes: Stream.Stream<A>
  /** Stores the state that the function returns, with its deadline. If nothing has changed, nothing is written. */
  readonly update: (change: (state: A) => A) => Effect.Effect<void>
  /** Like `update`, and returns the new state. */
  readonly updateAndGet: (change: (state: A) => A) => Effect.Effect<A>
  /** Like `update`, for a function that returns a result and the new state. */
  readonly modify: <B>(change: (state: A) => readonly [B, A]) => Effect.Effect<B>
  /** Deletes the row and its deadline. The state is then the initial one again. */
  readonly delete: Effect.Effect<void>
}

/** In the requirements of an effect: it opens a stored state, so it must be part of an entity's build. */
export interface EntityBuild {
  readonly "~EntityBuild": true
}

/** Where the entity that is being built takes its state. */
export interface StateSlot {
  /** Throws if the entity cannot have a state now. */
  readonly reserve: () => StateHost
  /** Undefined frees the slot, so that the build can try again. */
  readonly fill: (state: Pick<KeptState<unknown>, "storeDeadline"> | undefined) => void
}

export const StateSlot = Context.Service<EntityBuild, StateSlot>("@coterie/rebalancer/shards/StateSlot")

const open: <A>(
  schema: Schema.Codec<A, unknown>,
  initial: NoInfer<A>
) => Effect.Effect<EntityState<A>, EntityStateInvalid | EntityStoreFailed | ShardLost, EntityBuild | EntityStore> =
  Effect.fnUntraced(function* <A>(schema: Schema.Codec<A, unknown>, initial: A) {
    const slot = Option.getOrUndefined(yield* Effect.serviceOption(StateSlot))
    if (slot === undefined)
      return yield* Effect.die(
        new Error("EntityState.open belongs in the build of an entity, and the kind's layer needs an EntityStore")
      )
    const host = slot.reserve()
    const values = yield* PubSub.unbounded<A>({ replay: 1 })
    const kept = yield* host.shard.read(host.key).pipe(
      Effect.map((row) => new KeptState(host, { codec: stateCodec(schema), initial, row, values })),
      Effect.catchDefect((thrown) => (thrown instanceof EntityStateInvalid ? Effect.fail(thrown) : Effect.die(thrown))),
      Effect.onError(() => Effect.sync(() => slot.fill(undefined)))
    )
    yield* Scope.addFinalizer(host.scope, kept.close)
    slot.fill(kept)
    const modify: EntityState<A>["modify"] = (change) =>
      kept.change((state) => {
        const [result, next] = change(state)
        return [result, Option.some(next)]
      })
    return {
      get current() {
        return kept.current
      },
      get changes() {
        return kept.changes
      },
      get: kept.get,
      modify,
      update: (change) => modify((state) => [undefined, change(state)]),
      updateAndGet: (change) =>
        modify((state) => {
          const next = change(state)
          return [next, next]
        }),
      delete: kept.change(() => [undefined, Option.none()])
    } satisfies EntityState<A>
  })

/** Stores the state and the deadline of an entity in the `EntityStore`. */
export const EntityState = {
  /**
   * Loads the key's state, or starts from `initial` if the key has no row. Call it once in the entity's build. The
   * schema must be synchronous. Fails with `EntityStateInvalid` if the row does not fit it.
   */
  open
} as const
