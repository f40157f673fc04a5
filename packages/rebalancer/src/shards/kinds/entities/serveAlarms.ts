/**
 * The alarms of one shard's entities. An alarm is the owner's call to itself, so it has a key's turn, the check of the
 * lease and the handover in common with every other call. `WakeUps.ts` says when that call is made.
 */
import { makeAlarm } from "@coterie/membership/internal/alarm"
import { Cause, Clock, DateTime, Effect, Option, Predicate, Random, Result, type Scope } from "effect"

import type { Reply } from "../../calls/Attempt.ts"
import { makeCallQueue } from "../../calls/callQueue.ts"
import { patientMillis } from "../../calls/oneAtATime.ts"
import { reportDefects } from "../../calls/reportDefects.ts"
import { decodeThrown, decodeValue, describeThrown, encodeValue } from "../../calls/values.ts"
import { shardOfKey } from "../../core/shardOfKey.ts"
import { showKey } from "../../core/showKey.ts"
import { RequestHandler } from "../../host/requestHandler.ts"
import { ShardLease } from "../../model/ShardLease.ts"
import { errorCodec } from "../errorCodec.ts"
import { asAnnotated, messageCodec } from "../messageCodec.ts"
import type { Entity, EntityTable } from "./EntityTable.ts"
import type { Method } from "./methodCodecs.ts"
import type { AlarmOptions, EntityAlarm } from "./Methods.ts"
import { horizonMillis, pauseMillis, type Wake, WakeUps } from "./WakeUps.ts"
import { warnAboutKey } from "./warnAboutKey.ts"

/** The limit of one load, and of one alarm. */
const timeoutMillis = 60_000

const rowsPerTurn = 5000

/** The `type` of the call, which no method of a user has. Its payload says whether the time comes from a load. */
export const alarmType = "~alarm"

export const alarmMethod: Method = {
  name: "alarm",
  isStream: false,
  isTraced: { client: false, server: true },
  request: {
    encode: asAnnotated,
    decode: (sent) => {
      const { value } = asAnnotated(sent)
      return { method: alarmMethod, payload: Predicate.hasProperty(value, "payload") && value.payload === true }
    }
  },
  reply: messageCodec(undefined),
  error: errorCodec()
}

/** The reply to that call: the entity's next deadline, or why it has to be asked again. */
type Rung = number | "never" | "unchanged" | "closed"

/** JSON lacks `Infinity`, and V8's format is several times as slow. */
const rungOf = (deadlineMillis: number): Rung => (deadlineMillis === Infinity ? "never" : deadlineMillis)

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

const deadlineOf = (entity: WithDeadline): number => millisOf(alarmOf(entity).alarmAt() ?? Infinity, () => "alarmAt()")

/** The handler of the call. */
export const ringIfDue = Effect.fnUntraced(function* <Handlers extends object>(
  table: EntityTable<Handlers>,
  entity: Entity<Handlers>,
  isLoaded: unknown
): Effect.fn.Return<Rung, unknown> {
  const before = deadlineOf(entity)
  if (before <= (yield* Clock.currentTimeMillis)) {
    yield* alarmOf(entity).alarm()
    const after = deadlineOf(entity)
    return after === before ? "unchanged" : rungOf(after)
  }
  if (isLoaded !== true) return rungOf(before)
  // The database may have a write that the entity has missed, such as one that failed and was committed all the same.
  table.close(entity)
  return "closed"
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

/** Loads deadlines and wakes entities, until the shard begins to leave or the scope closes. */
export const serveAlarms = Effect.fnUntraced(function* (load: AlarmOptions["alarms"], shards: number) {
  const clock = yield* Clock.Clock
  const requests = yield* RequestHandler
  const { kind: name, shard } = yield* ShardLease
  const warn = yield* warnAboutKey
  const { send } = makeCallQueue(requests.ask)
  let isStopped = false

  const wake: Wake = (key, isLoaded, done) => {
    const fail = (cause: unknown): void => {
      if (!isStopped) warn("an entity's alarm failed, and will be tried again", key, Cause.fail(cause))
      done("failed")
    }
    const onReply = (reply: Reply): void => {
      limit.clear()
      if (!("value" in reply)) return fail(reply.detail)
      if (reply._tag === "Threw") return fail(decodeThrown(reply.value))
      const rung = decodeValue(reply.value)
      if (typeof rung === "number") done(rung)
      else if (rung === "never") done(Infinity)
      else if (rung === "closed") wake(key, false, done)
      else fail("alarm() has not changed alarmAt()")
    }
    const question = encodeValue({ type: alarmType, payload: isLoaded })
    const withdraw = send({ name, shard, key, from: "", question, waitMillis: patientMillis }, onReply)
    const limit = makeAlarm(clock, () => {
      withdraw()
      fail("it has not ended within 1 min")
    })
    limit.setIn(timeoutMillis)
  }
  const wakeUps = new WakeUps(clock, wake)

  const take = (row: Partial<Record<"at" | "key", unknown>> | undefined): void => {
    const { at, key } = row ?? {}
    if (typeof key !== "string") throw new TypeError(`each key must be a string, but one is ${describeThrown(key)}`)
    if (shardOfKey(key, shards) === shard && at !== undefined && at !== null)
      wakeUps.noLaterThan(
        key,
        millisOf(at, () => `the deadline of ${showKey(key)}`),
        true
      )
  }
  const loadOnce = Effect.gen(function* () {
    const until = DateTime.toDate(DateTime.add(yield* DateTime.now, { milliseconds: horizonMillis }))
    let count = 0
    let mistake: unknown
    for (const row of yield* Effect.timeout(Effect.scoped(load(until)), timeoutMillis)) {
      // One wrong row must not keep the others from ringing.
      const taken = Result.try(() => take(row))
      if (Result.isFailure(taken)) mistake ??= taken.failure
      if (++count % rowsPerTurn === 0) yield* Effect.yieldNow
    }
    if (mistake !== undefined)
      yield* Effect.logError(
        "a loaded deadline is invalid, so its alarm will not ring",
        { name, shard },
        Cause.die(mistake)
      )
  })
  const keepLoading = Effect.gen(function* () {
    for (let failures = 0; ;) {
      failures = yield* Effect.matchCauseEffect(Effect.onError(loadOnce, reportDefects), {
        onSuccess: () => Effect.succeed(0),
        onFailure: (cause) =>
          Effect.as(
            Effect.logWarning("a shard could not load its alarms, and will try again", { name, shard }, cause),
            failures + 1
          )
      })
      // A little off, so that shards do not ask in step.
      const share = yield* Random.nextBetween(0.9, 1)
      yield* Effect.sleep(share * (failures === 0 ? horizonMillis / 2 : pauseMillis(failures)))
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
