/** Ways to take a sample. All return µs. */
import { execFile } from "node:child_process"
import { promisify } from "node:util"

import { Effect } from "effect"

/** How long a sample repeats a short task. */
export const sampleMillis = 200

/** How long the task takes. */
export const timeOnce = <E, R>(task: Effect.Effect<unknown, E, R>): Effect.Effect<number, E, R> =>
  Effect.suspend(() => {
    const began = performance.now()
    return Effect.map(task, () => 1000 * (performance.now() - began))
  })

/** Takes a sample again and again for `sampleMillis`, and returns the mean. */
export const meanOf = Effect.fnUntraced(function* <E, R>(sample: Effect.Effect<number, E, R>) {
  const endMillis = performance.now() + sampleMillis
  let sum = 0
  let count = 0
  do {
    sum += yield* sample
    count++
    // Promises alone would starve timers, such as those that renew leases.
    yield* Effect.yieldNow
  } while (performance.now() < endMillis)
  return sum / count
})

/** The mean time of a short task. */
export const timeOften = <E, R>(task: Effect.Effect<unknown, E, R>): Effect.Effect<number, E, R> =>
  meanOf(timeOnce(task))

/** The time of a program from its start to its exit. Fails unless it exits with 0. */
export const timeProgram = (program: string, words: ReadonlyArray<string>, env: NodeJS.ProcessEnv = {}) =>
  timeOnce(
    Effect.promise((signal) =>
      promisify(execFile)(program, words, { env: { PATH: process.env["PATH"], ...env }, maxBuffer: Infinity, signal })
    )
  )
