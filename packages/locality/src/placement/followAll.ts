/** Works off requests whose responses lead to further requests. */
import { Effect, FiberSet } from "effect"

/** An engine that responds from memory never makes a fiber wait, so a chain of requests yields after this many. */
const requestsPerYield = 16

/**
 * Runs `handle` for these requests and for all that it returns, concurrently, and ends when none is left.
 *
 * Each fiber goes on with its last request and forks the others into one set. Nested fibers would keep the whole chain
 * in memory.
 */
export const followAll = Effect.fnUntraced(function* <Request>(
  first: ReadonlyArray<Request>,
  handle: (request: Request) => Effect.Effect<ReadonlyArray<Request>>
) {
  const fibers = yield* FiberSet.make<void, never>()
  const follow = (request: Request, depth: number): Effect.Effect<void> =>
    Effect.flatMap(handle(request), (next) =>
      depth % requestsPerYield === 0
        ? Effect.flatMap(Effect.yieldNow, () => fanOut(next, depth + 1))
        : fanOut(next, depth + 1)
    )
  const fanOut = (requests: ReadonlyArray<Request>, depth: number): Effect.Effect<void> => {
    const last = requests.at(-1)
    if (last === undefined) return Effect.void
    const forks = Effect.forEach(requests.slice(0, -1), (other) => FiberSet.run(fibers, follow(other, depth)))
    return Effect.flatMap(forks, () => follow(last, depth))
  }
  yield* FiberSet.run(fibers, fanOut(first, 1))
  yield* Effect.raceFirst(FiberSet.join(fibers), FiberSet.awaitEmpty(fibers))
}, Effect.scoped)
