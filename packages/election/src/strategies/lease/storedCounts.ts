/**
 * The numbers of shards in a store: the record `LEASE.shards.KIND` for each kind.
 *
 * A kind that has the lease's own name, as with `runShards`, also has the note `shards`. The note counts only where the
 * record is missing or forbidden, because a Role of Kubernetes for `runShards` names a single Lease. A note alone would
 * not do for other kinds: only the leader may write one, and the leader need not have the kind.
 */
import { type Duration, Effect, Schedule } from "effect"

import { LeaderLease } from "../../leadership/LeaderLease.ts"
import type { ShardCounts } from "../../leadership/ShardCounts.ts"
import type { LeaderWork } from "../../leadership/whileLeader.ts"
import { agree } from "../../stores/agree.ts"
import type { LeaseStore, LeaseStoreError } from "../../stores/LeaseStore.ts"

interface Contender extends Pick<LeaderWork, "whileLeader"> {
  readonly name: string
  readonly holder: string
  readonly ttl: Duration.Duration
}

const note = "shards"

export const storedCounts = (store: LeaseStore["Service"], contender: Contender): ShardCounts => {
  const { holder, name, ttl } = contender
  // With dots, so that a Role of Kubernetes can name its Lease.
  const recordOf = (kind: string) => `${name}.shards.${kind}`
  const hasOnlyNote =
    (kind: string) =>
    ({ reason }: LeaseStoreError): boolean =>
      kind === name && reason._tag === "Unauthorized"

  const read = Effect.fnUntraced(function* (kind: string) {
    const record = yield* Effect.catchIf(store.read(recordOf(kind)), hasOnlyNote(kind), () => Effect.undefined)
    const text = record?.holder ?? (kind === name ? (yield* store.notes.read(name, note))?.text : undefined)
    return text === undefined ? undefined : { shards: Number(text), place: "the store" }
  })

  // The election reports problems with the store.
  const keepRecord = (kind: string, text: string) =>
    agree(store, recordOf(kind), () => text).pipe(
      Effect.repeat(Schedule.spaced(ttl)),
      Effect.catchIf(hasOnlyNote(kind), () => Effect.void),
      Effect.retry(Schedule.spaced("1 second")),
      Effect.ignore
    )
  const writeNote = Effect.fnUntraced(function* (text: string) {
    const { term: epoch } = yield* LeaderLease
    const stored = yield* store.notes.read(name, note)
    if (stored?.text === text) return true
    return yield* store.notes.write(name, note, { by: { holder, epoch }, from: stored?.version ?? 0, text })
  })
  const keepNote = (text: string) =>
    writeNote(text).pipe(
      Effect.orElseSucceed(() => false),
      Effect.flatMap((isStored) => Effect.sleep(isStored ? "10 seconds" : "1 second")),
      Effect.forever,
      (loop) => contender.whileLeader(loop),
      Effect.ignore,
      Effect.forever
    )

  return {
    read,
    keep: (kind, shards) =>
      Effect.all([keepRecord(kind, String(shards)), kind === name ? keepNote(String(shards)) : Effect.void], {
        concurrency: 2,
        discard: true
      })
  }
}
