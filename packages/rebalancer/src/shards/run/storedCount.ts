/**
 * Remembers the number of shards of each kind. With another number, keys would be looked for in the wrong shards.
 *
 * Among peers, each state file has the number. In a store, it has one of two forms:
 *
 * - A cluster that is made for one kind, as by `runShards`, keeps the note `shards` beside its lease. So it needs no
 *   second Lease in Kubernetes, and it starts while the store is down.
 * - Any other cluster keeps the record `CLUSTER.shards.KIND`. A note would not do: only the leader may write one, and
 *   the leader need not have the kind.
 */
import { Election, LeaderLease, type LeaseStore, type LeaseStoreError } from "@coterie/election"
import { changeStateFile, readStateFile } from "@coterie/election/internal/stateFile"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { type Duration, Effect, Schedule } from "effect"

import type { ShardCount } from "../node/KindSupervisor.ts"
import { agree } from "./storeSecret.ts"

type Store = LeaseStore["Service"]

/** Where one kind's number is stored. */
export interface StoredCount {
  /** Fails if another number is stored. */
  readonly check: Effect.Effect<void, OptionInvalid>
  /**
   * Replaces the previous number, and writes the number back whenever a store has lost it. Run it only once a
   * coordinator has accepted the number, or a process that the others refuse would lock them out at their next start.
   */
  readonly keep: Effect.Effect<unknown, never, Election>
}

const compare = (kind: ShardCount, stored: string | number | undefined, keeper = "the store") => {
  const { name, previousShards, shards } = kind
  if (stored === undefined || [shards, previousShards].includes(Number(stored))) return Effect.void
  const detail = `shards is ${shards}, but ${keeper} remembers ${stored} shards of ${name}, and keys would map to other shards. Set shards: ${stored}. To change the number, stop all processes, move your data, and start them with previousShards: ${stored}`
  return Effect.fail(new OptionInvalid({ of: "runShards", option: "shards", detail }))
}

export const countInFile = (stateFile: string, kind: ShardCount): StoredCount => ({
  check: Effect.flatMap(Effect.orDie(readStateFile(stateFile)), ({ shards = {} }) =>
    compare(kind, Object.hasOwn(shards, kind.name) ? shards[kind.name] : undefined, "the state file")
  ),
  // The election reports a file that cannot be written.
  keep: changeStateFile(stateFile, (saved) => ({ shards: { ...saved.shards, [kind.name]: kind.shards } })).pipe(
    Effect.retry(Schedule.spaced("1 second")),
    Effect.ignore
  )
})

const note = "shards"

/** Fails with `OptionInvalid` if the note has another number. */
export const checkNote = ({ notes }: Store, kind: ShardCount): Effect.Effect<void, LeaseStoreError | OptionInvalid> =>
  Effect.flatMap(notes.read(kind.name, note), (stored) => compare(kind, stored?.text))

/** `bootstrapAtStore` checks the note: at the start, and again before this process leads. */
export const countInNote = (store: Store, { name, shards }: ShardCount): StoredCount => {
  const write = Effect.gen(function* () {
    const { term } = yield* LeaderLease
    const stored = yield* store.notes.read(name, note)
    if (stored?.text === String(shards)) return true
    const { epoch, holder } = (yield* store.read(name)) ?? {}
    if (epoch !== term || holder === undefined) return false
    const change = { by: { holder, epoch }, from: stored?.version ?? 0, text: String(shards) }
    return yield* store.notes.write(name, note, change)
  })
  const whileLeading = write.pipe(
    // The election reports problems with the store.
    Effect.orElseSucceed(() => false),
    Effect.flatMap((isStored) => Effect.sleep(isStored ? "10 seconds" : "1 second")),
    Effect.forever
  )
  return {
    check: Effect.void,
    keep: Election.use((election) => Effect.forever(Effect.ignore(election.whileLeader(whileLeading))))
  }
}

/** Its `check` stores the number if the store has none, and waits while the store is down. */
export const countInRecord = (
  store: Store,
  cluster: { readonly name: string; readonly lease: Duration.Duration },
  kind: ShardCount
): StoredCount => {
  // With dots, so that a Role of Kubernetes can name its Lease.
  const record = `${cluster.name}.shards.${kind.name}`
  const check = Effect.gen(function* () {
    // `runShards` may have run these shards under this name.
    if (kind.name === cluster.name && (yield* store.read(record)) === undefined) yield* checkNote(store, kind)
    yield* compare(kind, yield* agree(store, record, (stored) => stored ?? String(kind.shards)))
  })
  return {
    check: check.pipe(
      Effect.tapErrorTag("LeaseStoreError", ({ message }) =>
        Effect.logWarning(waits, { name: kind.name, reason: message }).pipe(logSeldom(`number of shards: ${kind.name}`))
      ),
      Effect.retry({ while: ({ _tag }) => _tag === "LeaseStoreError", schedule: Schedule.spaced("200 millis") }),
      Effect.catchTag("LeaseStoreError", Effect.die)
    ),
    // It also replaces the number of a process that was quicker after the store had lost the record.
    keep: agree(store, record, () => String(kind.shards)).pipe(
      Effect.ignore,
      Effect.repeat(Schedule.spaced(cluster.lease))
    )
  }
}

const waits = "these shards cannot start until the store has confirmed their number"
