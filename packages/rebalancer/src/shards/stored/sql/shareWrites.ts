/** Lets the writes of one kind's keys share a round trip and a commit. */
import { Effect, Exit } from "effect"

import type { EntityStoreFailed, RowWrite, WriteResult } from "../EntityRecords.ts"

type Outcome<A> = Effect.Effect<A, EntityStoreFailed>

/** While one batch is at the database, the next can be on its way. The rest of the pool stays free for the user. */
const batchesMax = 2

const batchMax = { writes: 256, characters: 1024 * 1024 }

interface Waiter {
  readonly write: RowWrite
  /** `alone`: the database has refused the batch, perhaps because of another write. */
  readonly resume: (outcome: Outcome<WriteResult | "alone">) => void
}

/**
 * `send` makes its writes in one transaction, and has a time limit. `fork` runs an effect apart from its callers. A
 * write whose result is `alone` must be sent again by itself.
 */
export const shareWrites = (
  send: (writes: ReadonlyArray<RowWrite>) => Outcome<ReadonlyArray<WriteResult>>,
  fork: (effect: Effect.Effect<void>) => unknown
): ((write: RowWrite) => Outcome<WriteResult | "alone">) => {
  const waiting = new Set<Waiter>()
  let senders = 0

  const takeBatch = (): ReadonlyArray<Waiter> => {
    const byKey = new Map<string, Waiter>()
    let characters = 0
    for (const waiter of waiting) {
      if (byKey.size === batchMax.writes || characters >= batchMax.characters) break
      if (byKey.has(waiter.write.key)) continue
      byKey.set(waiter.write.key, waiter)
      characters += waiter.write.key.length + (waiter.write.row?.state.length ?? 0)
      waiting.delete(waiter)
    }
    return [...byKey.values()]
  }

  const sendBatches = Effect.gen(function* () {
    for (;;) {
      // The calls that have arrived together join the batch first.
      yield* Effect.yieldNow
      const batch = takeBatch()
      if (batch.length === 0) return void senders--
      const exit = yield* Effect.exit(send(batch.map(({ write }) => write)))
      const outcome = Effect.catchIf(
        exit,
        ({ mayBeStored }) => !mayBeStored,
        () => Effect.undefined
      )
      for (const [index, { resume }] of batch.entries())
        resume(Exit.isSuccess(exit) ? Effect.succeed(exit.value[index] ?? "alone") : Effect.as(outcome, "alone"))
    }
  })

  return (write) =>
    Effect.callback<WriteResult | "alone", EntityStoreFailed>((resume) => {
      const waiter = { write, resume }
      waiting.add(waiter)
      if (senders < batchesMax) {
        senders++
        fork(sendBatches)
      }
      return Effect.sync(() => waiting.delete(waiter))
    })
}
