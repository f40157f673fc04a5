/** This agent's sight as the others get it: they ask for it, and get a hint when it has changed. */
import { monotonicMillis, type PeerCalls } from "@coterie/membership"
import { makeChangeHints } from "@coterie/membership/changeHints"
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import { Duration, Effect } from "effect"

import { gistOf, readingRestMillis } from "../core/watchPace.ts"
import type { HandOver } from "../history/LeaderChange.ts"
import type { AgentSight, Outsider } from "./Observation.ts"
import { hintCall, sightCall, withHint } from "./peerObservations.ts"

/** What the sight is made of. */
export interface SharedSightParts {
  readonly calls: PeerCalls["Service"]
  readonly readEngine: Effect.Effect<AgentSight>
  readonly outsiders: Effect.Effect<ReadonlyArray<Outsider>>
  readonly handOvers: Effect.Effect<ReadonlyArray<HandOver>>
  readonly onChange: Effect.Effect<unknown>
  readonly heartbeat: Duration.Duration
  readonly maxAge: Duration.Duration
}

/** Keeps reading the engine and answers the others until the scope closes. `own` is at most `maxAge` old; after `forget` it is new. */
export const shareSight = Effect.fnUntraced(function* (parts: SharedSightParts) {
  const hints = yield* makeChangeHints(parts.calls, hintCall.name)
  let gist: string | undefined
  let dueMillis = -Infinity
  const heartbeatMillis = Duration.toMillis(parts.heartbeat)
  const putOff = ({ groups }: AgentSight) =>
    Effect.map(monotonicMillis, (nowMillis) => {
      dueMillis = nowMillis + readingRestMillis({ groups: groups.length, heartbeatMillis })
    })
  const read = Effect.gen(function* () {
    const engine = yield* parts.readEngine
    const outsiders = yield* parts.outsiders
    const sight = outsiders.length === 0 ? engine : { ...engine, outsiders }
    const before = gist
    gist = gistOf(sight)
    if (before !== undefined && before !== gist)
      yield* Effect.uninterruptible(Effect.andThen(hints.send, parts.onChange))
    return sight
  })
  const { forget, get: seen } = yield* makeSteadyCache(Effect.tap(read, putOff), parts.maxAge)
  const own = Effect.zipWith(seen, parts.handOvers, (sight, handOvers): AgentSight =>
    handOvers.length === 0 ? sight : { ...sight, handOvers }
  )

  yield* sightCall.serve(
    parts.calls,
    Effect.fnUntraced(function* (wish, from) {
      const isPromised = wish === withHint && hints.promise(from)
      const { agent: _agent, seenAtMillis, ...sight } = yield* own
      const ageMs = (yield* monotonicMillis) - seenAtMillis
      return { ...sight, ageMs, hints: isPromised }
    })
  )
  // Every reading puts off the next one, also a reading for a peer's question.
  const readWhenDue = Effect.flatMap(monotonicMillis, (nowMillis) =>
    nowMillis < dueMillis ? Effect.sleep(Math.ceil(dueMillis - nowMillis)) : Effect.flatMap(seen, putOff)
  )
  yield* Effect.forkScoped(Effect.forever(readWhenDue, { disableYield: true }))
  return { own, forget }
})
