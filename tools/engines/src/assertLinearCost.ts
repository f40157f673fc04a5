/**
 * Detects costs that grow faster than the work. It compares processor time, which other work on the machine hardly
 * changes.
 */
import { Effect } from "effect"

/** The large run has this many times the units of the small one. */
const factor = 16

/**
 * A linear cost gives about 1, and a quadratic one up to `factor`. Larger heaps make garbage collection a little
 * dearer.
 */
const ratioMax = 2

/** Runs `work` at `size` and at 16 times that, and dies if a unit of the large run costs over twice as much. */
export const assertLinearCost = Effect.fnUntraced(function* <E, R>(
  size: number,
  work: (size: number) => Effect.Effect<unknown, E, R>
) {
  const microsPerUnit = Effect.fnUntraced(function* (units: number) {
    const before = process.threadCpuUsage()
    yield* work(units)
    const { system, user } = process.threadCpuUsage(before)
    return (system + user) / units
  })
  // The first runs pay for the compiler.
  yield* Effect.replicateEffect(microsPerUnit(size), 2)
  let small = 0
  let large = Infinity
  // A shared processor changes its speed, so each attempt measures both sizes. The mean includes the small runs' share of garbage collection.
  for (let attempt = 0; attempt < 3 && large > ratioMax * small; attempt++) {
    small = (yield* Effect.replicateEffect(microsPerUnit(size), 4)).reduce((sum, one) => sum + one) / 4
    large = yield* microsPerUnit(size * factor)
  }
  if (large <= ratioMax * small) return
  const costs = `${small.toFixed(0)} µs at ${size}, and ${large.toFixed(0)} µs at ${size * factor}`
  return yield* Effect.die(new Error(`the cost of one unit grows with their number: ${costs}`))
})
