/**
 * The reading on which a member may be stopped knows nothing from before the question.
 *
 * Say a script stops n3, and at once asks whether n2 may stop. If Coterie cannot ask n3 itself, it takes the word of
 * the other members, and they notice the death only after some seconds. So a reading has a lag: the time before its
 * start at which it may have learnt something. `check --without`, `ok-to-stop` and `restart` say yes only on a reading
 * that began at least that long after the question.
 */
import type { EngineReading } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import type { EngineReport } from "./EngineHealth.ts"

/** For this long, a leader of NATS still counts on a replica that it no longer hears from. */
const peersLagMillis = 3000

/** The agents keep the groups for 1 s, and those may rest on responses that were kept as long. */
const keptMillis = 2000

/** The lag in ms of a reading that this process has taken itself. */
export const lagOf = ({ members }: EngineReading): number =>
  members.some(({ isReachedByPeers }) => isReachedByPeers === true) ? peersLagMillis : 0

/** The lag in ms of an agent's thorough readings. */
export const lagAtAgent = (engines: ReadonlyArray<EngineReport>): number => {
  const peers = Math.max(0, ...engines.map(({ reading }) => lagOf(reading)))
  return peers === 0 && engines.every(({ isFirstHand }) => isFirstHand === true) ? 0 : keptMillis + peers
}

/**
 * Repeats `read` until it has begun at least `lagMillis` after this call. A cheaper `preview` only shows how long to
 * wait.
 */
export const readForStop = Effect.fnUntraced(function* <A, E, R>(
  read: Effect.Effect<A, E, R>,
  lagMillis: (found: A) => number,
  preview?: Effect.Effect<A, E, R>
) {
  const askedMillis = yield* monotonicMillis
  let found = yield* preview ?? read
  let waitedMillis = preview === undefined ? 0 : -Infinity
  while (lagMillis(found) > waitedMillis) {
    const passedMillis = (yield* monotonicMillis) - askedMillis
    waitedMillis = Math.max(passedMillis, lagMillis(found))
    yield* Effect.sleep(waitedMillis - passedMillis)
    found = yield* read
  }
  return found
})
