import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { all, during, forget, idsOf, start, timed, told, without } from "./support/swimFleet.ts"
import type { SwimProcess } from "./support/swimProcesses.ts"

/** The times of `lan`: among 16 a suspicion takes at least 4.8 s. */
const unscaled = {} as const

describe("sixteen processes with the times of a data centre", () => {
  it.live(
    "bear that one stops for 3 s, one for 8 s and one for 30 s",
    () =>
      Effect.gen(function* () {
        const nodes = yield* start(16, unscaled)
        const [, short, middle, long] = nodes
        assert(short !== undefined && middle !== undefined && long !== undefined)
        const stopped = [short, middle, long]
        forget(nodes)

        const stopFor = Effect.fnUntraced(function* (node: SwimProcess, millis: number) {
          node.signal("SIGSTOP")
          yield* during(millis)
          // Who stands still that long is dead for all who do not; 8 s may be too short to be noticed.
          if (node === long)
            yield* all(without(nodes, ...stopped), (watcher) => watcher.sees("dead", [node.self]))
          node.signal("SIGCONT")
          const running = node === long ? nodes : without(nodes, ...stopped)
          return yield* timed(all(running, (watcher) => watcher.sees("alive", [node.self])))
        })
        const back = yield* Effect.all([stopFor(short, 3000), stopFor(middle, 8000), stopFor(long, 30_000)], {
          concurrency: "unbounded"
        })
        yield* Effect.log("back after, in ms", back)
        // A busy machine delays some of the three, not all.
        assert.isAtMost(Math.min(...back), 1000)
        assert.isAtMost(Math.max(...back), 4000)
        yield* all(nodes, (node) => node.sees("alive", idsOf(nodes)))
        yield* during(3000)
        const deaths = told(nodes, /> dead/)
        assert.deepStrictEqual(
          deaths.filter((change) => ![middle, long].some(({ self }) => change.includes(`: ${self} `))),
          []
        )
        assert.isAbove(deaths.length, 0)
      }),
    120_000
  )
})
