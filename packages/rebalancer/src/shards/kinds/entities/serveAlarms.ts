/**
 * The alarms of one shard's entities. An alarm is the owner's call to itself, so it has a key's turn, the check of the
 * lease and the handover in common with every other call. `WakeUps.ts` says when that call is made.
 */
import { monotonicMillisOf } from "@coterie/membership"
import { makeAlarm } from "@coterie/membership/internal/alarm"
import { Cause, Clock, DateTime, Effect, Option, Predicate, Random, Result, type Scope } from "effect"

import type { Reply } from "../../calls/Attempt.ts"
import { makeCallQueue } from "../../calls/callQueue.ts"
import { longWaitMillis } from "../../calls/oneAtATime.ts"
import { reportDefects } from "../../calls/reportDefects.ts"
import { decodeThrown, decodeValue, describeThrown, encodeValue } from "../../calls/values.ts"
import { shardOfKey } from "../../core/shardOfKey.ts"
import { showKey } from "../../core/showKey.ts"
import { RequestHandler } from "../../host/requestHandler.ts"
import { ShardLease } from "../../model/ShardLease.ts"
import { errorCodec } from "../errorCodec.ts"
import { asAnnotated, messageCodec } from "../messageCodec.ts"
import { AlarmPlaces } from "./AlarmPlaces.ts"
import type { Entity, EntityTable } from "./EntityTable.ts"
import type { Failures } from "./Failures.ts"
import type { Method } from "./methodCodecs.ts"
import type { AlarmOptions, EntityAlarm } from "./Methods.ts"
import { horizonMillis, pauseMillis, type Wake, WakeUps, type Waking } from "./WakeUps.ts"
import { warnAboutKey } from "./warnAboutKey.ts"

/** The limit of one load, and of one alarm. */
const timeoutMillis = 60_000

const rowsPerTurn = 5000

/** Between two loads, the time of day is read this often, in case it has been set forward. */
const clockCheckMillis = 30_000

/** A database may round a deadline down, to the second. */
const roundingMillis = 1000

/** The `type` of the call, which no method of a user has. */
export const alarmType = "~alarm"

export const alarmMethod: Method = {
  name: "alarm",
  isStream: false,
  isTraced: { client: false, server: true },
  request: {
    encode: asAnnotated,
    decode: () => ({ method: alarmMethod, payload: undefined })
  },
  reply: messageCodec(undefined),
  error: errorCodec()
}

/** The reply to that call. `next` is the entity's deadline. JSON lacks `Infinity`, and V8's format is much slower. */
interface Rung {
  readonly outcome: "rung" | "notDue" | "unchanged"
  readonly next: number | null
}

const rungOf = (outcome: Rung["outcome"], deadlineMillis: number): Rung => ({
  outcome,
  next: deadlineMillis === Infinity ? null : deadlineMillis
})

/** Throws for anything that is no time. */
const millisOf = (time: unknown, what: () => string): number => {
  if (typeof time === "number" && !Number.isNaN(time)) return time
  const parsed = Predicate.isDate(time) || DateTime.isDateTime(time) ? DateTime.make(time) : Option.none()
  if (Option.isSome(parsed)) return DateTime.toEpochMillis(parsed.value)
  throw new TypeError(
    `${what()} must be a Date, a DateTime or a number of ms since 1970, but is ${describeThrown(time)}`
  )
}

type WithDeadline = Pick<Entity<object>, "deadlineMillis" | "handlers" | "key">

const alarmOf = ({ handlers }: WithDeadline) =>
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- The entity's build has checked it.
  handlers as EntityAlarm<never>

/** Where a kind has an `EntityStore`, its entities need not have an alarm. */
export const deadlineIn = (handlers: Partial<EntityAlarm>): number =>
  millisOf(handlers.alarmAt?.() ?? Infinity, () => "alarmAt()")

const deadlineOf = (entity: WithDeadline): number => deadlineIn(alarmOf(entity))

/** The handler of the call. */
export const ringIfDue = Effect.fnUntraced(function* (entity: WithDeadline): Effect.fn.Return<Rung, unknown> {
  const before = deadlineOf(entity)
  if (before > (yield* Clock.currentTimeMillis)) return rungOf("notDue", before)
  yield* alarmOf(entity).alarm()
  const after = deadlineOf(entity)
  return rungOf(after === before ? "unchanged" : "rung", after)
})

/** Notes an entity's deadline, after its build and after each of its calls. */
export const noteDeadline = (wakeUps: WakeUps, entity: WithDeadline): void => {
  const before = entity.deadlineMillis
  try {
    entity.deadlineMillis = deadlineOf(entity)
  } catch {
    // The wake-up fails in the same way, and reports it.
    entity.deadlineMillis = 0
  }
  if (before === undefined) wakeUps.noLaterThan(entity.key, entity.deadlineMillis)
  else if (before !== entity.deadlineMillis) wakeUps.replace(entity.key, entity.deadlineMillis)
}

interface ServedAlarms<Handlers> {
  readonly load: AlarmOptions["alarms"]
  readonly shards: number
  readonly alarmsAtOnce: number
  readonly table: EntityTable<Handlers>
  readonly failures: Failures
}

/** For each key whose loaded deadline has led to no alarm: the latest such deadline, and how many in a row. */
type Vain = Map<string, { readonly atMillis: number; readonly count: number }>

/** Loads deadlines and wakes entities, until the shard begins to leave or the scope closes. */
export const serveAlarms = Effect.fnUntraced(function* <Handlers>({
  alarmsAtOnce,
  failures,
  load,
  shards,
  table
}: ServedAlarms<Handlers>) {
  const clock = yield* Clock.Clock
  const requests = yield* RequestHandler
  const { kind: name, shard } = yield* ShardLease
  const warn = yield* warnAboutKey
  const { send } = makeCallQueue(requests.ask)
  const question = encodeValue({ type: alarmType })
  let vain: Vain = new Map()
  let isStopped = false

  /**
   * Handles a due deadline that the entity does not know, and returns whether to ask again. The database may have a
   * write that an open entity has missed, such as one that failed and was committed all the same. If a new entity
   * disagrees too, the row or the build is wrong, and closing the entity at every load would not help.
   */
  const rebuilds = ({ atMillis, key, source }: Waking, wasOpen: boolean): boolean => {
    if (source === "guess" || (source === "entity" && wasOpen)) return false
    const before = vain.get(key)
    const mayHelp = wasOpen && (before === undefined || (before.atMillis !== atMillis && before.count < 2))
    const entity = table.get(key)
    if (mayHelp && entity !== undefined) table.close(entity)
    if (mayHelp) return true
    if (source === "load") vain.set(key, { atMillis, count: (before?.count ?? 0) + 1 })
    warn("a deadline was due, but no alarm ran: after a new build, alarmAt() names a later time or none", key)
    return false
  }

  const wake = (waking: Waking, done: Parameters<Wake>[1], wasOpen = table.get(waking.key)?.state === "live"): void => {
    const { key } = waking
    const fail = (cause: unknown, hasHung = false): void => {
      if (isStopped) return done("failed")
      warn("an entity's alarm failed, and will be tried again", key, Cause.fail(cause))
      const failure = { error: describeThrown(cause), hasHung, atMillis: monotonicMillisOf(clock) }
      failures.add(key, { activity: "alarm", method: undefined, count: waking.failures + 1, ...failure })
      done("failed")
    }
    const onReply = (reply: Reply): void => {
      limit.clear()
      if (!("value" in reply)) return fail(reply.detail)
      if (reply._tag === "Threw") return fail(decodeThrown(reply.value))
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `ringIfDue` has made it.
      const { next, outcome } = decodeValue(reply.value) as Rung
      if (outcome === "unchanged") return fail("alarm() has not changed alarmAt()")
      const nowMillis = clock.currentTimeMillisUnsafe()
      const isDue = waking.movedMillis === undefined && waking.atMillis <= nowMillis
      const isUnknown = outcome === "notDue" && isDue && (next ?? Infinity) > nowMillis + roundingMillis
      if (isUnknown && rebuilds(waking, wasOpen)) return wake(waking, done, false)
      if (outcome === "rung") vain.delete(key)
      failures.heal(key, "alarm")
      done(next ?? Infinity)
    }
    const withdraw = send({ name, shard, key, from: "", question, waitMillis: longWaitMillis }, onReply)
    const limit = makeAlarm(clock, () => {
      withdraw()
      fail("it has not ended within 1 min", true)
    })
    limit.setIn(timeoutMillis)
  }
  const wakeUps = new WakeUps(clock, AlarmPlaces.of(clock, name, alarmsAtOnce), wake)

  const take = (row: Partial<Record<"at" | "key", unknown>> | undefined, stillVain: Vain): void => {
    const { at, key } = row ?? {}
    if (typeof key !== "string") throw new TypeError(`each key must be a string, but one is ${describeThrown(key)}`)
    if (shardOfKey(key, shards) !== shard || at === undefined || at === null) return
    const known = vain.get(key)
    if (known !== undefined) stillVain.set(key, known)
    wakeUps.noLaterThan(
      key,
      millisOf(at, () => `the deadline of ${showKey(key)}`),
      "load"
    )
  }
  const loadOnce = Effect.gen(function* () {
    wakeUps.setLoading(true)
    const until = DateTime.toDate(DateTime.makeUnsafe(wakeUps.completeUntilMillis))
    let count = 0
    // Their deadlines may have come within the horizon, and need not be stored.
    for (const { deadlineMillis, key, state } of table.all()) {
      if (state === "live" && deadlineMillis !== undefined) wakeUps.noLaterThan(key, deadlineMillis)
      if (++count % rowsPerTurn === 0) yield* Effect.yieldNow
    }
    const stillVain: Vain = new Map()
    let mistake: unknown
    for (const row of yield* Effect.timeout(Effect.scoped(load(until)), timeoutMillis)) {
      // One wrong row must not keep the others from ringing.
      const taken = Result.try(() => take(row, stillVain))
      if (Result.isFailure(taken)) mistake ??= taken.failure
      if (++count % rowsPerTurn === 0) yield* Effect.yieldNow
    }
    vain = stillVain
    if (mistake !== undefined)
      yield* Effect.logError(
        "a loaded deadline is invalid, so its alarm will not ring",
        { name, shard },
        Cause.die(mistake)
      )
  })
  const keepLoading = Effect.gen(function* () {
    for (let failed = 0; ;) {
      failed = yield* Effect.matchCauseEffect(Effect.onError(loadOnce, reportDefects), {
        onSuccess: () => Effect.succeed(0),
        onFailure: (cause) =>
          Effect.as(
            Effect.logWarning("a shard could not load its alarms, and will try again", { name, shard }, cause),
            failed + 1
          )
      })
      wakeUps.setLoading(false)
      // A little off, so that shards do not ask in step.
      const share = yield* Random.nextBetween(0.9, 1)
      if (failed > 0) yield* Effect.sleep(share * pauseMillis(failed))
      else
        for (let left = horizonMillis / 2; left > 0; left -= clockCheckMillis) {
          if (clock.currentTimeMillisUnsafe() > wakeUps.completeUntilMillis - horizonMillis / 2) break
          yield* Effect.sleep(share * clockCheckMillis)
        }
    }
  })
  const stop = Effect.sync(() => {
    isStopped = true
    wakeUps.stop()
  })
  const start: Effect.Effect<unknown, never, Scope.Scope> = Effect.forkScoped(
    Effect.raceFirst(keepLoading, Effect.andThen(requests.leaving, stop)).pipe(Effect.ensuring(stop)),
    { startImmediately: true }
  )
  return { wakeUps, start }
})
