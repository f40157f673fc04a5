/**
 * The time by which old data is deleted. It follows a jump of the wall clock only after a day.
 *
 * If a faulty time server sets the clock a year ahead for five minutes, every backup looks expired, and no correction
 * brings it back. Keeping files for a day too long costs only space.
 *
 * A clock that is ahead at the start looks just like an agent that has been stopped for long. So the agent stores its
 * time now and then, and the next one goes on from there for its first day.
 */
import { appendFile, stat, utimes } from "node:fs/promises"
import { join } from "node:path"

import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect, Schedule } from "effect"

import { tryTo } from "../../hosting/replicaFailure.ts"

const jumpMillisMin = Duration.toMillis("10 minutes")

const doubtMillis = Duration.toMillis("1 day")

/**
 * Returns an effect that gives the time in ms since the epoch. It is never ahead of the wall clock. `earlier` is the
 * last time that the previous agent trusted.
 */
export const makeExpiryClock = Effect.fnUntraced(function* (earlier: number = Infinity) {
  const startedAt = yield* monotonicMillis
  // An offset is the wall clock minus the monotonic clock, so only a jump changes it.
  let lastOffset = (yield* Clock.currentTimeMillis) - startedAt
  let trustedOffset = Math.min(lastOffset, earlier - startedAt)
  let jumpedAt = startedAt
  return Effect.gen(function* () {
    const wall = yield* Clock.currentTimeMillis
    const elapsed = yield* monotonicMillis
    const offset = wall - elapsed
    const jumpMillis = offset - lastOffset
    lastOffset = offset
    if (jumpMillis >= jumpMillisMin) {
      jumpedAt = elapsed
      yield* Effect.logWarning(
        "the clock has jumped forward; backups and removed replicas expire by the earlier time for a day",
        { seconds: Math.round(jumpMillis / 1000) }
      )
    }
    if (offset - trustedOffset >= jumpMillisMin && elapsed - jumpedAt < doubtMillis) return elapsed + trustedOffset
    trustedOffset = offset
    return wall
  })
})

/** As `makeExpiryClock`. The stored time is that of an empty file, so storing it works on a full disk. */
export const openExpiryClock = Effect.fnUntraced(function* (stateDirectory: string) {
  const path = join(stateDirectory, "expiry-clock")
  const timeOf = (name: string) =>
    stat(join(stateDirectory, name)).then(
      ({ mtimeMs }) => mtimeMs,
      () => undefined
    )
  // An earlier release has left only the times of its other files.
  const earlier = yield* Effect.promise(
    async () =>
      (await timeOf("expiry-clock")) ?? (await timeOf("backups.json")) ?? (await timeOf("data-directory.json"))
  )
  const time = yield* makeExpiryClock(earlier)
  const store = Effect.flatMap(time, (now) =>
    tryTo(`write ${path}`, async () => {
      await appendFile(path, "", { mode: 0o600 })
      await utimes(path, now / 1000, now / 1000)
    })
  )
  yield* Effect.forkScoped(Effect.repeat(Effect.ignore(store), Schedule.spaced(jumpMillisMin / 2)))
  return time
})
