/** What operators see of one shard's entities, and how they close one. */
import { monotonicMillisOf } from "@coterie/membership"
import { Clock, Effect, Schedule } from "effect"

import type { KeyQueues } from "../../calls/oneAtATime.ts"
import type { Slab } from "../../calls/Slab.ts"
import { escapeControls } from "../../core/showKey.ts"
import { keyLengthMax } from "../../model/entityReports.ts"
import { HostedEntities, type KeyStanding, type ShardEntities } from "../../model/HostedEntities.ts"
import { ShardLease } from "../../model/ShardLease.ts"
import type { Entity, EntityTable } from "./EntityTable.ts"
import type { Failure, Failures } from "./Failures.ts"
import type { Method } from "./methodCodecs.ts"
import { recentCalls } from "./recentCalls.ts"
import { alarmMethod } from "./serveAlarms.ts"
import type { WakeUps } from "./WakeUps.ts"

/** A handler that is running. */
export interface RunningCall {
  readonly key: string
  readonly method: Method
  readonly startMillis: number
  /** Interrupts it once it has run for `handOver`. */
  readonly expire: () => void
}

interface Shown<Handlers> {
  readonly table: EntityTable<Handlers>
  readonly queues: KeyQueues
  readonly running: Slab<RunningCall>
  readonly failures: Failures
  readonly wakeUps: WakeUps | undefined
}

const stuckMillis = 30_000

/** A key is failing from this many failures in a row. */
const failingCount = 3

const runningMax = 5

/** Shows them until the scope closes. */
export const showEntities = Effect.fnUntraced(function* <Handlers>(shown: Shown<Handlers>) {
  const hosted = yield* HostedEntities
  if (hosted === undefined) return
  const { kind, shard } = yield* ShardLease
  const own = shardEntities(shown, { space: kind, shard }, yield* Clock.Clock)
  const shards = hosted.get(kind) ?? new Map<number, ShardEntities>()
  yield* Effect.acquireRelease(
    Effect.sync(() => hosted.set(kind, shards.set(shard, own))),
    // The shard may have come back while these entities were still closing.
    () => Effect.sync(() => shards.get(shard) === own && shards.delete(shard))
  )
})

const shardEntities = <Handlers>(
  { failures, queues, running, table, wakeUps }: Shown<Handlers>,
  place: Pick<KeyStanding, "shard" | "space">,
  clock: Clock.Clock
): ShardEntities => {
  const waitingAt = (key: string): number => queues.waitingAt(key) + (table.get(key)?.waiting?.size ?? 0)

  /** Returns a function that describes keys as they are at this moment. */
  const describing = () => {
    const nowMillis = monotonicMillisOf(clock)
    const runningAt = Map.groupBy(running.values(), ({ key }) => key)
    return (key: string): KeyStanding => {
      const entity = table.get(key)
      const calls = (runningAt.get(key) ?? []).toSorted((one, other) => one.startMillis - other.startMillis)
      const failed = failures.of(key, nowMillis)
      const last = failed.at(-1)
      const deadlineMillis = entity?.deadlineMillis ?? wakeUps?.deadlineOf(key) ?? Infinity
      const problem =
        stuckCall(calls[0], nowMillis) ??
        (entity && stuckEntity(entity, nowMillis - (table.watched.get(entity) ?? nowMillis))) ??
        failing(failed)
      return {
        ...place,
        key: key.slice(0, keyLengthMax),
        ...(key.length > keyLengthMax && { isKeyCut: true }),
        state: entity?.state ?? "closed",
        ...(entity && { ageMs: Math.round(nowMillis - entity.builtAtMillis) }),
        waiting: waitingAt(key),
        running: calls
          .slice(0, runningMax)
          .map(({ method, startMillis }) => ({ method: method.name, forMs: Math.round(nowMillis - startMillis) })),
        recentCalls: entity === undefined ? 0 : recentCalls(entity, nowMillis),
        ...(deadlineMillis < Infinity && {
          alarmInMs: Math.round(Math.max(0, deadlineMillis) - clock.currentTimeMillisUnsafe())
        }),
        ...(problem && { problem }),
        ...(last && {
          lastError: {
            message: escapeControls(last.error),
            ageMs: Math.round(nowMillis - last.atMillis),
            failures: last.count
          }
        })
      }
    }
  }

  return {
    open: () => table.size,
    inspect: (key) => describing()(key),
    troubled: () => {
      const nowMillis = monotonicMillisOf(clock)
      const keys = new Set(failures.keys(nowMillis))
      for (const [{ key }, sinceMillis] of table.watched) if (nowMillis - sinceMillis >= stuckMillis) keys.add(key)
      for (const { key, startMillis } of running.values()) if (nowMillis - startMillis >= stuckMillis) keys.add(key)
      return keys.size === 0 ? [] : Array.from(keys, describing()).filter(({ problem }) => problem !== undefined)
    },
    busiest: (limit) => {
      const nowMillis = monotonicMillisOf(clock)
      let top: Array<{ readonly key: string; readonly score: number }> = []
      let least = 0
      const prune = (): void => {
        top = top.toSorted((one, other) => other.score - one.score).slice(0, limit)
        least = top[limit - 1]?.score ?? 0
      }
      for (const entity of table.all()) {
        const score = waitingAt(entity.key) * 2 ** 32 + recentCalls(entity, nowMillis)
        if (score > least && top.push({ key: entity.key, score }) > 2 * limit) prune()
      }
      prune()
      return top.map(({ key }) => key).map(describing())
    },
    close: Effect.fnUntraced(function* (key) {
      const entity = table.get(key)
      const calls = running.values().filter((call) => call.key === key)
      failures.heal(key, "call")
      wakeUps?.retryNow(key)
      if (entity === undefined) return "notOpen"
      table.close(entity)
      wakeUps?.rebuild(key)
      for (const { expire } of calls) expire()
      const hasGone = Effect.sync(() => table.get(key) !== entity)
      yield* Effect.repeat(hasGone, { until: (gone) => gone, schedule: Schedule.spaced(50), times: 20 })
      return (yield* hasGone) ? "closed" : "closing"
    })
  }
}

type Problem = KeyStanding["problem"]

/** A detail has no figure that changes, because a finding quotes it. */
const tooLong = `for over ${stuckMillis / 1000} s`

const stuckCall = (call: RunningCall | undefined, nowMillis: number): Problem => {
  if (call === undefined || nowMillis - call.startMillis < stuckMillis) return undefined
  const isAlarm = call.method === alarmMethod
  const detail = `${isAlarm ? "its alarm" : call.method.name} has been running ${tooLong}`
  return { kind: "stuck", activity: isAlarm ? "alarm" : "call", detail }
}

const stuckEntity = ({ state }: Pick<Entity<never>, "state">, millis: number): Problem => {
  if (millis < stuckMillis) return undefined
  return state === "building"
    ? { kind: "stuck", activity: "build", detail: `its build has been running ${tooLong}` }
    : { kind: "stuck", activity: "close", detail: `it has been closing ${tooLong}` }
}

/** A failed build fails the alarm and the calls too, so it comes first. */
const failing = (failures: ReadonlyArray<Failure>): Problem => {
  const lasting = failures.filter(({ count, hasHung }) => count >= (hasHung ? 1 : failingCount))
  const failure =
    lasting.find(({ activity }) => activity === "build") ??
    lasting.find(({ hasHung }) => hasHung) ??
    lasting.find(({ activity }) => activity === "alarm") ??
    lasting[0]
  if (failure === undefined) return undefined
  const { activity, error, hasHung, method = `its ${activity}` } = failure
  return hasHung
    ? { kind: "stuck", activity, detail: `${method} hung, and was interrupted` }
    : { kind: "failing", activity, detail: `${method} keeps failing: ${escapeControls(error)}` }
}
