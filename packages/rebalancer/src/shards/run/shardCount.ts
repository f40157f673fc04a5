/**
 * The store remembers the number of shards, in a note beside the lease. With another number, keys would be looked for
 * in the wrong shards.
 */
import { Election, LeaderLease, LeaseStore, type LeaseStoreError } from "@coterie/election"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Layer, Option } from "effect"

import { ClusterShards } from "../node/clusterShards.ts"

const note = "shards"

/** The options that say how many shards there are. */
export interface ShardCount {
  readonly name: string
  readonly shards: number
  readonly previousShards?: number | undefined
}

/** Fails with `OptionInvalid` if the store remembers another number. */
export const checkShardCount = (
  { notes }: LeaseStore["Service"],
  { name, previousShards, shards }: ShardCount
): Effect.Effect<void, LeaseStoreError | OptionInvalid> =>
  Effect.flatMap(notes.read(name, note), (stored) => {
    if (stored === undefined || [shards, previousShards].includes(Number(stored.text))) return Effect.void
    return Effect.fail(otherCount({ name, shards }, stored.text))
  })

/** The refusal of a number other than the stored one. */
export const otherCount = ({ name, shards }: ShardCount, stored: string, keeper = "the store"): OptionInvalid => {
  const detail = `shards is ${shards}, but ${keeper} remembers ${stored} shards of ${name}, and keys would map to other shards. Set shards: ${stored}. To change the number, stop all processes, move your data, and start them with previousShards: ${stored}`
  return new OptionInvalid({ of: "runShards", option: "shards", detail })
}

/**
 * Stores the number whenever this process coordinates shards with it. A process that the others refuse for its number
 * stores nothing.
 */
export const rememberShardCount = ({ name, shards }: ShardCount): Layer.Layer<never, never, ClusterShards | Election> =>
  Layer.effectDiscard(
    Effect.gen(function* () {
      const store = Option.getOrUndefined(yield* Effect.serviceOption(LeaseStore))
      if (store === undefined) return
      const { notes } = store
      const election = yield* Election
      const { accepted } = yield* ClusterShards

      const write = Effect.gen(function* () {
        const { term } = yield* LeaderLease
        const stored = yield* notes.read(name, note)
        if (stored?.text === String(shards)) return true
        const { epoch, holder } = (yield* store.read(name)) ?? {}
        if (epoch !== term || holder === undefined) return false
        return yield* notes.write(name, note, {
          by: { holder, epoch },
          from: stored?.version ?? 0,
          text: String(shards)
        })
      })
      // The election reports problems with the store.
      const whileLeading = write.pipe(
        Effect.orElseSucceed(() => false),
        // The store may lose the note, and keep the lease.
        Effect.flatMap((isStored) => Effect.sleep(isStored ? "10 seconds" : "1 second")),
        Effect.forever
      )
      yield* accepted.pipe(
        Effect.andThen(Effect.forever(Effect.ignore(election.whileLeader(whileLeading)))),
        keepRunning("shards"),
        Effect.forkScoped
      )
    })
  )
