/**
 * Puts a deadline on the changes of one note. A write cannot be taken back, so it goes on after its caller has been
 * told that it is late.
 */
import { Duration, Effect, Fiber, Semaphore } from "effect"

import { LeaderUnavailable } from "../../../api/problems.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"

const deadline = Duration.seconds(7)

const late = `a majority of the agents' voters has not stored the change within ${Duration.toSeconds(deadline)} s, but it may still take effect`
const dropped = "nothing has changed, because an earlier change is still waiting to be stored"

/**
 * Returns a function that runs changes one at a time, in the current scope. After 7 s it fails with
 * `LeaderUnavailable`, whose `mayTakeEffect` says whether the change has begun. A change that has not begun never
 * will.
 */
export const makeChangeQueue = Effect.gen(function* () {
  const scope = yield* Effect.scope
  const { stateDisks } = yield* AgentElection
  const turn = yield* Semaphore.make(1)
  return Effect.fnUntraced(function* <A, E, R>(change: Effect.Effect<A, E, R>) {
    let hasBegun = false as boolean
    const begin = Effect.sync(() => void (hasBegun = true))
    const fiber = yield* Effect.forkIn(turn.withPermit(Effect.andThen(begin, change)), scope)
    const dropIfWaiting = Effect.sync(() => (hasBegun ? undefined : fiber.interruptUnsafe()))
    const result = yield* Fiber.join(fiber).pipe(Effect.timeoutOption(deadline), Effect.ensuring(dropIfWaiting))
    if (result._tag === "Some") return result.value
    const message = hasBegun ? late : dropped
    const detail = stateDisks === undefined ? message : yield* stateDisks.withCause(message)
    return yield* new LeaderUnavailable({ detail, mayTakeEffect: hasBegun })
  })
})
