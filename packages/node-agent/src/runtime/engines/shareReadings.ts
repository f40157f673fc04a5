/** This agent's readings of its engines, and those of the other agents. */
import { EngineReading } from "@coterie/election"
import { monotonicMillis, PeerCall } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/steadyCache"
import { Cause, Duration, Effect, Schema } from "effect"

import { PeerNetwork } from "../cluster/PeerNetwork.ts"
import { type OwnReading, successesOf } from "./core/chooseReadings.ts"
import type { EngineReader } from "./EngineHealth.ts"
import { type EngineProblem, type EngineSession, usualInspectTimeout } from "./EngineSession.ts"

/** Asks an agent for its own readings, which may be `maxAgeMs` old. Earlier releases lack the call. */
const readingsCall = PeerCall.make({
  name: "engine.readings",
  request: Schema.Struct({ maxAgeMs: Schema.Finite }),
  reply: Schema.Array(
    Schema.Struct({ name: Schema.String, label: Schema.optional(Schema.String), reading: EngineReading })
  ),
  timeout: "4 seconds",
  // About 10,000 groups.
  replyBytesMax: 4_194_304
})

/** The reader of an engine's session. */
export const readerOf = (session: () => EngineSession, label?: string): EngineReader => {
  const { inspect, inspectTimeout = usualInspectTimeout, rearrange } = session()
  const readerTimeout = Duration.sum(inspectTimeout, Duration.seconds(1))
  const detail = `no answer within ${Duration.format(readerTimeout)}`
  return {
    label,
    rearrange,
    read:
      inspect &&
      Effect.timeoutOrElse(
        Effect.suspend(() => (session().inspect ?? inspect)({ timeout: inspectTimeout })),
        { duration: readerTimeout, orElse: () => Effect.fail<EngineProblem>({ kind: "TimedOut", detail }) }
      )
  }
}

const readOne = ([name, { label, read }]: readonly [string, EngineReader]): Effect.Effect<OwnReading> =>
  read === undefined
    ? Effect.succeed({ name, label })
    : read.pipe(
        Effect.match({
          onSuccess: (reading) => ({ name, label, reading }),
          onFailure: ({ detail }) => ({ name, label, failure: detail })
        }),
        // A reader's bug must not end the agent's watch.
        Effect.catchCause((cause) => Effect.succeed({ name, label, failure: String(Cause.squash(cause)) }))
      )

/** Answers the other agents until the scope closes. */
export const shareReadings = Effect.fnUntraced(function* (readers: ReadonlyMap<string, EngineReader>) {
  const { calls } = yield* PeerNetwork
  let last: { readonly atMillis: number; readonly readings: ReadonlyArray<OwnReading> } | undefined
  const readAll = Effect.gen(function* () {
    const atMillis = yield* monotonicMillis
    last = { atMillis, readings: yield* Effect.forEach(readers, readOne, { concurrency: "unbounded" }) }
    return last.readings
  })
  const { forget, get: own } = yield* makeSteadyCache(readAll, "1 second")
  yield* readingsCall.serve(calls, ({ maxAgeMs }) =>
    Effect.flatMap(monotonicMillis, (nowMillis) =>
      Effect.map(
        last !== undefined && nowMillis - last.atMillis < maxAgeMs ? Effect.succeed(last.readings) : own,
        successesOf
      )
    )
  )
  return {
    /** At most 1 s old; after `forget` it is new. */
    own,
    forget,
    ask: (agent: string, maxAgeMs: number) => readingsCall.call(calls, agent, { maxAgeMs })
  }
})
