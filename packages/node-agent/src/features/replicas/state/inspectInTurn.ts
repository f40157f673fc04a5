/**
 * The background inspection of this node's groups. Each group takes a dozen requests. Dozens of groups at once would
 * block the agent until its lease expires, and would all time out, so that the next inspection has to repeat them.
 */
import type { EngineReading, InspectOptions } from "@coterie/election"
import { driverIdOf } from "@coterie/election/rules"
import { monotonicMillis } from "@coterie/membership"
import { Array as Arr, Duration, Effect, Fiber, Result, Semaphore } from "effect"

import type { EngineSession } from "../../../engines/EngineSession.ts"
import { onRunningTime } from "../../../engines/runningTime.ts"
import { inspectWithin } from "../../../runtime/engines/shareReadings.ts"
import { joinReadings, onlyOf, withGroupNamed } from "./core/platformReading.ts"

/** Up to this many groups are inspected together. */
const groupsAtOnceMax = 8

/** An inspection that takes longer is waiting for a member, and need not hold up the next one. */
const headStart = "400 millis"

type Groups = ReadonlyArray<string>

/** Returns the `readRecent` of a platform's reader. Each group has the whole timeout. */
export const inspectInTurn = (session: () => EngineSession) => {
  const lock = Semaphore.makeUnsafe(1)
  return Effect.fnUntraced(function* (maxAgeNow: InspectOptions["maxAge"]) {
    const askedAtMillis = yield* monotonicMillis
    const inspect = Effect.fnUntraced(function* (selection: Pick<InspectOptions, "groups">) {
      // What another inspection has read while this one waited is recent enough.
      const waited = Duration.millis((yield* monotonicMillis) - askedAtMillis)
      const maxAge = (group: string) => Duration.sum(maxAgeNow?.(group) ?? Duration.zero, waited)
      const reading = yield* inspectWithin(session, { ...selection, maxAge })
      // A finding must have the same key here as in `readAll`, or other agents could not use its age.
      return withGroupNamed(reading, reading.groups.map(driverIdOf))
    })
    const list = Effect.orElseSucceed(session().groups?.list ?? Effect.succeed([]), (): Groups => [])
    if ((yield* list).length <= groupsAtOnceMax) return yield* inspect({})
    const inspectOne = (group: string, beside: Groups = []) =>
      Effect.map(inspect({ groups: [group, ...beside] }), (reading) => onlyOf(reading, [group]))
    const parts = yield* lock.withPermit(inspectEach(list, inspectOne))
    const whole = joinReadings(parts, [], { nodes: new Set(), empty: [], blind: [] })
    // One group may have been inspected several times.
    return {
      ...whole,
      findings: [...new Map(whole.findings.map((one) => [JSON.stringify(one), one])).values()]
    }
  })
}

/**
 * A driver fails if it can read no group. Beside a group that it can read, it says what is wrong with each of the
 * others.
 */
const inspectEach = Effect.fnUntraced(function* <E>(
  list: Effect.Effect<Groups>,
  inspect: (group: string, beside?: Groups) => Effect.Effect<EngineReading, E>
) {
  const own = yield* list
  const results = yield* staggered(own.map((group) => inspect(group)))
  const parts = Arr.getSuccesses(results)
  const [failure] = Arr.getFailures(results)
  if (failure === undefined) return parts
  const present = yield* list
  const readable = parts.flatMap(({ groups }) => groups.map(driverIdOf)).find((group) => present.includes(group))
  if (readable === undefined) return yield* Effect.fail(failure)
  const failed = own.filter((group, index) => results[index]?._tag === "Failure" && present.includes(group))
  const explained = yield* staggered(failed.map((group) => inspect(group, [readable])))
  return [...parts, ...(yield* Effect.fromResult(Result.all(explained)))]
})

/**
 * Starts each task when the one before it has ended or had its head start. Stalls don't count, so a starved agent runs
 * one at a time.
 */
const staggered = Effect.fnUntraced(function* <A, E>(tasks: ReadonlyArray<Effect.Effect<A, E>>) {
  const fibers: Array<Fiber.Fiber<Result.Result<A, E>>> = []
  for (const task of tasks) {
    const fiber = yield* Effect.forkChild(Effect.result(task))
    fibers.push(fiber)
    yield* onRunningTime(Effect.timeoutOption(Fiber.await(fiber), headStart))
  }
  return yield* Effect.forEach(fibers, Fiber.join)
})
