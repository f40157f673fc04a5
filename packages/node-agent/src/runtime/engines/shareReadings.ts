/** This agent's readings of its engines, and those of the other agents. */
import { EngineReading, type InspectOptions } from "@coterie/election"
import { monotonicMillis, PeerCall } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Cause, Duration, Effect, Schema, Semaphore } from "effect"

import { type OwnReading, successesOf } from "../../engines/core/chooseReadings.ts"
import type { EngineReader } from "../../engines/EngineHealth.ts"
import { type EngineProblem, type EngineSession, usualInspectTimeout } from "../../engines/EngineSession.ts"
import { onRunningTime } from "../../engines/runningTime.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"

/** Asks an agent for its own readings, which may be `maxAgeMs` old. */
const readingsCall = PeerCall.make({
  name: "engine.readings",
  request: Schema.Struct({ maxAgeMs: Schema.Finite, isThorough: Schema.optional(Schema.Boolean) }),
  reply: Schema.Array(
    Schema.Struct({ name: Schema.String, label: Schema.optional(Schema.String), reading: EngineReading })
  ),
  timeout: "4 seconds",
  // About 10,000 groups.
  replyBytesMax: 4_194_304
})

/** Inspects an engine that has `inspect`, and gives up if its driver overruns the timeout. */
export const inspectWithin = (
  session: () => EngineSession,
  options: Pick<InspectOptions, "groups" | "isFileDamaged" | "maxAge" | "readsData">,
  patience = 1
): Effect.Effect<EngineReading, EngineProblem> =>
  Effect.suspend(() => {
    const { inspect, inspectTimeout = usualInspectTimeout } = session()
    const timeout = Duration.times(inspectTimeout, patience)
    const duration = Duration.sum(timeout, Duration.seconds(1))
    const late = Effect.fail<EngineProblem>({
      kind: "TimedOut",
      detail: `no answer within ${Duration.format(duration)}`
    })
    return onRunningTime(
      Effect.timeoutOrElse(inspect?.({ ...options, timeout }) ?? late, { duration, orElse: () => late })
    )
  })

/**
 * Members that are 250 ms away use up the usual time before their data is compared, and without that comparison a far
 * leader would never be moved. So a slow inspection that all members have answered gets a second, longer try.
 */
const inspectData = Effect.fnUntraced(function* (session: () => EngineSession) {
  const [took, reading] = yield* Effect.timed(inspectWithin(session, { readsData: true }))
  const lackedTime =
    Duration.isGreaterThanOrEqualTo(Duration.times(took, 2), session().inspectTimeout ?? usualInspectTimeout) &&
    reading.members.every(({ silence }) => silence === undefined) &&
    reading.unchecked.some(({ blocks }) => blocks?.handover !== undefined)
  return lackedTime
    ? yield* Effect.orElseSucceed(inspectWithin(session, { readsData: true }, 3), () => reading)
    : reading
})

/** The reader of an engine's session. */
export const readerOf = (session: () => EngineSession, label?: string): EngineReader => {
  const { inspect, rearrange } = session()
  const read = inspect && inspectWithin(session, { readsData: false })
  return { label, rearrange, read, readThoroughly: inspect && inspectData(session) }
}

/** A failure of the reader is part of the result. */
export const readOne = ([name, { label, read }]: readonly [string, EngineReader]): Effect.Effect<OwnReading> =>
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

/** How long after a restart's last request a member may stop, in ms. */
const expectedMillis = 10_000

/** Answers the other agents until the scope closes. */
export const shareReadings = Effect.fnUntraced(function* (readers: ReadonlyMap<string, EngineReader>) {
  const { calls } = yield* PeerNetwork
  let last: { readonly atMillis: number; readonly readings: ReadonlyArray<OwnReading> } | undefined
  const readAll = Effect.gen(function* () {
    const atMillis = yield* monotonicMillis
    last = { atMillis, readings: yield* Effect.forEach(readers, readOne, { concurrency: "unbounded" }) }
    return last.readings
  })
  const { forget, get: own, noOlderThan } = yield* makeSteadyCache(readAll, "1 second")
  // One at a time, so that many callers cannot overload the members.
  const thorough = Effect.suspend(() =>
    Effect.forEach(
      readers,
      ([name, reader]) => readOne([name, { ...reader, read: reader.readThoroughly ?? reader.read }]),
      { concurrency: "unbounded" }
    )
  ).pipe((yield* Semaphore.make(1)).withPermits(1))
  yield* readingsCall.serve(calls, ({ isThorough, maxAgeMs }) =>
    isThorough === true
      ? Effect.map(thorough, successesOf)
      : Effect.flatMap(monotonicMillis, (nowMillis) =>
          Effect.map(
            last !== undefined && nowMillis - last.atMillis < maxAgeMs
              ? Effect.succeed(last.readings)
              : noOlderThan(Math.min(maxAgeMs, 1000)),
            successesOf
          )
        )
  )
  let expected = { untilMillis: -Infinity, reached: [] as ReadonlyArray<string> }
  const isExpecting = Effect.map(monotonicMillis, (nowMillis) => nowMillis < expected.untilMillis)
  return {
    /** Prepares for a stop so short that an earlier or later reading of another agent would hide it. */
    expectStop: Effect.flatMap(monotonicMillis, (nowMillis) => {
      const reached = successesOf(last?.readings ?? [])
        .flatMap(({ reading }) => reading.members)
        .flatMap(({ name, silence }) => (silence === undefined ? [name] : []))
      expected = { untilMillis: nowMillis + expectedMillis, reached }
      return forget
    }),
    /** While a stop is expected, the members that this agent has just reached, and so needs no other agent for. */
    direct: Effect.map(isExpecting, (is) => (is ? expected.reached : [])),
    /** At most 1 s old; after `forget` it is new. */
    own,
    forget,
    thorough,
    ask: (agent: string, maxAgeMs: number, isThorough?: boolean) =>
      Effect.flatMap(isExpecting, (is) => readingsCall.call(calls, agent, { maxAgeMs: is ? 0 : maxAgeMs, isThorough }))
  }
})
