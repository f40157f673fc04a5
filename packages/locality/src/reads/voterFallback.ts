/**
 * Chooses between the voter and the nearby node, for rounds and strong reads.
 *
 * Either node needs a majority to answer them, so the choice affects only availability. A round asks the node in use,
 * and the other one too if that fails or takes 500 ms. The first to confirm a position is in use from then on. An etcd
 * learner never confirms one, so it is never used. While the nearby node is in use, rounds also probe the voter, and
 * return to it as soon as it answers within 500 ms.
 */
import type { ConsensusError } from "@coterie/election"
import { Duration, Effect, FiberHandle, Latch, type Scope } from "effect"

import { makeSharedCall } from "./sharedCall.ts"

/** Says where strong reads go. */
export interface VoterFallback {
  /** Whether the nearby node stands in for the voter. */
  readonly isActive: () => boolean
  /** Brings `isActive` up to date, and takes 2 s at most. Concurrent callers share one request. */
  readonly check: Effect.Effect<void>
}

type Confirmed = Effect.Effect<number, ConsensusError>

/** How long the node in use may take before the other one is asked too. */
export const hedgeAfterMillis = 500

/** Without a majority both nodes hang, and a read that has failed should not wait for their timeouts. */
const checkMillisMax = 2000

/** The fallback, and the `confirmed` for the rounds. If both nodes fail, that fails with the voter's error. */
export const makeVoterFallback = Effect.fnUntraced(function* (
  group: string,
  atVoter: Confirmed,
  nearby: Confirmed
): Effect.fn.Return<{ readonly confirmed: Confirmed; readonly fallback: VoterFallback }, never, Scope.Scope> {
  const probing = yield* FiberHandle.make()
  let isActive = false
  let hasWarned = false

  const setActive = (active: boolean) =>
    Effect.suspend(() => {
      isActive = active
      if (active || !hasWarned) return Effect.void
      hasWarned = false
      // At the level of the warning, so that whoever saw that sees this too.
      return Effect.logWarning("the voter is in use again", { replicaOf: group })
    })
  const warn = (reason: string) =>
    Effect.suspend(() => {
      if (hasWarned || !isActive) return Effect.void
      hasWarned = true
      return Effect.logWarning("rounds at the voter fail or are slow, so rounds and strong reads use the nearby node", {
        replicaOf: group,
        reason
      })
    })
  // A late probe is not interrupted, because opening a connection alone may take that long.
  const probe = Effect.matchEffect(Effect.timed(atVoter), {
    onSuccess: ([elapsed]) => {
      const millis = Math.round(Duration.toMillis(elapsed))
      return millis > hedgeAfterMillis ? warn(`a round took ${millis} ms`) : setActive(false)
    },
    onFailure: ({ reason }) => warn(reason.message)
  })

  const confirmed = Effect.gen(function* () {
    const wasActive = isActive
    if (wasActive) yield* FiberHandle.run(probing, probe, { onlyIfMissing: true })
    let voterError: ConsensusError | undefined
    const voter = Effect.tapError(atVoter, (error) => Effect.sync(() => (voterError = error)))
    const [inUse, other] = wasActive ? [nearby, voter] : [voter, nearby]
    const switching = Effect.tap(other, setActive(!wasActive))
    return yield* Effect.mapError(hedged(inUse, switching), (error) => voterError ?? error)
  })
  const { ask } = yield* makeSharedCall(Effect.ignoreCause(confirmed), undefined)
  const check = Effect.asVoid(Effect.timeoutOption(ask, checkMillisMax))
  return { confirmed, fallback: { isActive: () => isActive, check } }
})

/** The first success. `second` starts once `first` has failed or is late. */
const hedged = (first: Confirmed, second: Confirmed): Confirmed => {
  const failed = Latch.makeUnsafe(false)
  return Effect.race(
    Effect.tapError(first, () => failed.open),
    Effect.andThen(Effect.timeoutOption(failed.await, hedgeAfterMillis), second)
  )
}
