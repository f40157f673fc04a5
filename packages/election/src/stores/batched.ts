/** Lets the calls of many leases share a round trip, so that none of them waits in a queue that grows with their number. */
import process from "node:process"

import { Array as Arr, Deferred, Effect, Exit } from "effect"

interface Call<Item, Result, E> {
  readonly item: Item
  readonly result: Deferred.Deferred<Result, E>
}

/** Which items fit into one batch. */
interface Limits<Item> {
  /** Default 200. */
  readonly sizeMax?: number
  /** Items with the same key go into different batches. */
  readonly keyOf?: (item: Item) => string
}

/**
 * Runs after the promises of this turn, so that calls which begin together are sent together. Fake timers leave it
 * alone.
 */
export const atEndOfTurn = (run: () => void): void => void Promise.resolve().then(() => process.nextTick(run))

const endOfTurn = Effect.callback<void>((resume) => atEndOfTurn(() => resume(Effect.void)))

/**
 * Runs one batch at a time; calls that come meanwhile form the next. `run` returns a result for each item, in their
 * order. A batch is interrupted when all its callers have given up.
 */
export const batched = <Item, Result, E>(
  run: (items: readonly [Item, ...ReadonlyArray<Item>]) => Effect.Effect<ReadonlyArray<Result>, E>,
  { keyOf, sizeMax = 200 }: Limits<Item> = {}
): ((item: Item) => Effect.Effect<Result, E>) => {
  const waiting = new Set<Call<Item, Result, E>>()
  let isBusy = false

  const take = () => {
    const batch = new Map<unknown, Call<Item, Result, E>>()
    for (const call of waiting) {
      if (batch.size === sizeMax) break
      const key = keyOf?.(call.item) ?? call
      if (batch.has(key)) continue
      batch.set(key, call)
      waiting.delete(call)
    }
    return [...batch.values()]
  }

  const send = Effect.suspend(() => {
    const calls = take()
    const [first, ...rest] = calls
    if (first === undefined) return Effect.void
    const answered = Effect.exit(Effect.suspend(() => run([first.item, ...rest.map(({ item }) => item)])))
    const abandoned = Effect.forEach(calls, ({ result }) => Effect.exit(Deferred.await(result)))
    return Effect.flatMap(Effect.raceFirst(answered, Effect.as(abandoned, Exit.interrupt())), (exit) =>
      Effect.forEach(calls, ({ result }, index) =>
        Deferred.done(
          result,
          Exit.map(exit, (results) => Arr.getUnsafe(results, index))
        )
      )
    )
  })

  const drain = Effect.gen(function* () {
    while (waiting.size > 0) yield* Effect.andThen(endOfTurn, send)
    isBusy = false
  })

  const join = Effect.fnUntraced(function* (item: Item) {
    const call = { item, result: Deferred.makeUnsafe<Result, E>() }
    waiting.add(call)
    if (isBusy) return call
    isBusy = true
    yield* Effect.forkDetach(Effect.interruptible(drain), { startImmediately: true })
    return call
  })

  return (item) =>
    Effect.acquireUseRelease(
      join(item),
      ({ result }) => Deferred.await(result),
      (call) => Effect.suspend(() => (waiting.delete(call), Deferred.interrupt(call.result)))
    )
}
