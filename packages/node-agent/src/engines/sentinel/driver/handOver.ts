/**
 * Has the Sentinels fail a primary over without losing an acknowledged write. They choose the successor, and they
 * promote it. Once writes may have been paused, every failure is `unknown`, so that no caller repeats it, and says
 * which state it has left.
 */
import { fewOf } from "@coterie/election/rules"
import { monotonicMillis } from "@coterie/membership"
import { Effect, Result, Schedule } from "effect"

import { HandOverFailed } from "../../HandOver.ts"
import { explainCommandFailure } from "../../valkey/driver/core/refusals.ts"
import { parseAddress } from "../../valkey/driver/core/replies.ts"
import type { Method } from "./chooseMethod.ts"
import type { Connections } from "./connections.ts"
import { faultsIn, primariesIn } from "./core/aftermath.ts"
import { isAt } from "./core/facts.ts"
import type { Candidate, Plan } from "./core/planHandOver.ts"
import {
  awaitCatchUp,
  awaitPromotion,
  infoAt,
  isUnderWay,
  namedPrimaries,
  poll,
  type Promotion,
  promotionMillis,
  readAftermath,
  sentinelsUnderWay,
  showsPause
} from "./watchFailover.ts"

/** The pause ends by itself after this time, should this process die. */
const pauseMillis = 25_000
const catchUpMillis = 1500
/** Sentinels tell each other of the new primary within 2 s. */
const agreementMillis = 3000
/** Clients have left the old primary once it has rejected no write for this long. */
const quietMillis = 2000
/** By default, HAProxy takes 6 s to drop a server. */
const departureMillis = 12_000

/** A handover that is done. */
export interface HandedOver {
  /** The new primary. */
  readonly leader: string
  /** What the operator must still see to, one sentence each. */
  readonly warnings: ReadonlyArray<string>
}

const notNow = (detail: string) => new HandOverFailed({ kind: "notNow", detail })
const unknown = (...sentences: ReadonlyArray<string>) =>
  new HandOverFailed({ kind: "unknown", detail: sentences.join("; ") })

const namesOf = (servers: ReadonlyArray<Candidate>): string => fewOf(servers.map(({ name }) => name))

/** Tries twice, because a Sentinel closes our connection when it reconfigures the server. */
const toPrimary = ({ toServer }: Connections, { primary }: Plan, command: string, ...words: ReadonlyArray<string>) =>
  Effect.retry(toServer(primary.address, command, ...words), {
    while: ({ isRefusal }) => !isRefusal,
    schedule: Schedule.recurs(1)
  })

/** Once writes are paused, it cannot be interrupted. */
export const handOver = Effect.fnUntraced(function* (connections: Connections, plan: Plan, method: Method) {
  // A replica that lags now would only make the pause fail.
  const { lagging } = yield* awaitCatchUp(connections, plan, catchUpMillis)
  if (lagging.length > 0)
    return yield* notNow(`${namesOf(lagging)} did not catch up in time, so ${plan.primary.name} stays the primary`)
  return yield* Effect.uninterruptible(
    method.isCoordinated ? coordinated(connections, plan) : paused(connections, plan, method.demotion)
  )
})

/** `SENTINEL FAILOVER ... COORDINATED`: the Sentinel pauses the primary, which waits for its successor by itself. */
const coordinated = Effect.fnUntraced(function* (connections: Connections, plan: Plan) {
  const pauses = Effect.map(
    infoAt(connections, plan.primary.address, "commandstats"),
    (info) => info && (info["cmdstat_client|pause"] ?? "")
  )
  const pausesBefore = yield* pauses
  const refusal = yield* askForFailover(connections, plan, "COORDINATED")
  if (refusal !== undefined) return yield* notNow(refusal)
  const promotion = yield* awaitPromotion(connections, plan)
  // The Sentinel must win an election before it pauses anything.
  if (promotion.outcome === "givenUp" && pausesBefore !== undefined && (yield* pauses) === pausesBefore)
    return yield* notNow(whyNot(plan, promotion))
  if (promotion.outcome !== "promoted") {
    const repairs = promotion.outcome === "open" ? yield* abortFailover(connections, plan) : []
    const reason = [whyNot(plan, promotion), ...repairs].join("; ")
    return yield* giveUp(connections, plan, reason, promotion.outcome === "disobeyed")
  }
  const disagreement = yield* awaitAgreement(connections, plan, promotion.successor)
  // The Sentinel ends the pause itself, unless its transaction fails.
  const probe = Effect.map(infoAt(connections, plan.primary.address, "clients"), showsPause)
  const isPaused = yield* poll(1000, probe, (is) => !is)
  const released = isPaused ? yield* release(connections, plan) : { isReleased: true, warnings: [] }
  return yield* finish(connections, plan, promotion.successor, {
    ...released,
    warnings: [...disagreement, ...released.warnings]
  })
})

/**
 * The primary would wait for its successor until `failover-timeout`, and `CLIENT UNPAUSE` does not end that. Returns
 * the repair if it still waits.
 */
const abortFailover = Effect.fnUntraced(function* (connections: Connections, plan: Plan) {
  if (yield* Effect.isSuccess(toPrimary(connections, plan, "FAILOVER ABORT"))) return []
  const info = yield* infoAt(connections, plan.primary.address, "replication")
  return (info?.["master_failover_state"] ?? "no-failover") === "no-failover"
    ? []
    : [
        `${plan.primary.name} is waiting for its successor; run FAILOVER ABORT there, and grant Coterie's user +failover`
      ]
})

/** After a plain `SENTINEL FAILOVER`, the old primary would go on accepting writes for about 10 s, and then drop them. */
const paused = Effect.fnUntraced(function* (connections: Connections, plan: Plan, demotion: string) {
  const pausedAt = yield* monotonicMillis
  const { isCaughtUp, offset } = yield* pauseAndFailOver(connections, plan, pausedAt)
  const promotion = yield* awaitPromotion(connections, plan)
  if (promotion.outcome !== "promoted")
    return yield* giveUp(connections, plan, whyNot(plan, promotion), promotion.outcome === "disobeyed")

  const { successor } = promotion
  const last = yield* infoAt(connections, plan.primary.address, "replication")
  const { host, port } = parseAddress(successor.address)
  // The pause is all that keeps writes from the old primary, so it stays.
  yield* Effect.mapError(toPrimary(connections, plan, demotion, host, String(port)), (failure) =>
    unknown(
      `${successor.name} is the primary now, but ${explainCommandFailure(failure)}`,
      `it is a second primary, paused for up to ${pauseMillis / 1000} s`,
      `run REPLICAOF ${host} ${port} and CLIENT UNPAUSE there, or writes to it will be lost`
    )
  )
  const heldMillis = (yield* monotonicMillis) - pausedAt
  // Clients that reconnect must be sent to the new primary.
  const disagreement = yield* awaitAgreement(connections, plan, successor)
  const { isReleased, warnings } = yield* release(connections, plan)
  const done = yield* finish(connections, plan, successor, {
    isReleased,
    warnings: [...disagreement, ...warnings]
  })
  // During a pause, only a ping of 14 bytes, at most once a second, enters the stream of writes.
  const hasLeaked = Number(last?.["master_repl_offset"]) - offset > 14 * Math.ceil(heldMillis / 1000)
  if (isCaughtUp && !hasLeaked && heldMillis < pauseMillis) return done
  const cause = isCaughtUp
    ? `the pause of ${plan.primary.name} ended too early`
    : "another failover promoted it before it was known to have caught up"
  return yield* unknown(`${successor.name} is the primary now, but ${cause}, so writes may be lost`)
})

/** Returns once a failover is running, with the offset at which the primary is paused. */
const pauseAndFailOver = Effect.fnUntraced(function* (connections: Connections, plan: Plan, pausedAt: number) {
  yield* Effect.catchTag(
    toPrimary(connections, plan, "CLIENT PAUSE", String(pauseMillis), "WRITE"),
    "ValkeyCommandFailed",
    (failure) =>
      failure.isRefusal
        ? notNow(explainCommandFailure(failure))
        : giveUp(connections, plan, explainCommandFailure(failure))
  )
  const { lagging, offset } = yield* awaitCatchUp(connections, plan, catchUpMillis)
  const isCaughtUp = lagging.length === 0
  const isLate = (yield* monotonicMillis) - pausedAt > plan.downAfterMillis / 2
  const obstacle =
    isCaughtUp && !isLate
      ? yield* askForFailover(connections, plan)
      : `${namesOf(isCaughtUp ? plan.candidates : lagging)} did not catch up in time`
  // Another operator's handover may rely on this pause.
  if (obstacle !== undefined && (yield* isUnderWay(connections, plan, plan.sentinel)) !== true)
    return yield* giveUp(connections, plan, obstacle)
  return { isCaughtUp, offset }
})

/**
 * Returns the Sentinel's refusal. If a failover is running already, or the response is lost, the Sentinel later shows
 * whether one has begun.
 */
const askForFailover = ({ toSentinel }: Connections, { name, sentinel }: Plan, ...words: ReadonlyArray<string>) =>
  Effect.match(toSentinel(sentinel, "SENTINEL FAILOVER", name, ...words), {
    onSuccess: () => undefined,
    onFailure: (failure) =>
      failure.isRefusal && !failure.detail.startsWith("INPROG") ? explainCommandFailure(failure) : undefined
  })

const whyNot = ({ name, sentinel }: Plan, promotion: Promotion): string => {
  if (promotion.outcome === "disobeyed")
    return `${promotion.replica} rejected its promotion by the Sentinel ${sentinel}; compare rename-command on the servers and the Sentinels, check the Sentinels' permissions, and end the failover with SENTINEL RESET ${name} on that Sentinel`
  return promotion.outcome === "givenUp"
    ? `the Sentinel ${sentinel} gave the failover up; its log says why`
    : `the Sentinels promoted no replica within ${promotionMillis / 1000} s`
}

/**
 * Ends the pause of a handover that has failed, and fails with the state that is left. With `isDead`, the failover that
 * is open promotes nobody.
 */
const giveUp = Effect.fnUntraced(function* (
  connections: Connections,
  plan: Plan,
  reason: string,
  isDead: boolean = false
) {
  const isReleased = yield* Effect.isSuccess(toPrimary(connections, plan, "CLIENT UNPAUSE"))
  const left = yield* settled(connections, plan, isReleased)
  const faults = faultsIn(plan, left)
  const [primary] = primariesIn(left)
  const open = (yield* sentinelsUnderWay(connections, plan)).filter((one) => !isDead || one !== plan.sentinel)
  return yield* unknown(
    `the handover of ${plan.name} failed: ${reason}`,
    ...(faults.length > 0 ? faults : [`${primary} is the only primary, and its writes are not paused`]),
    ...(open.length > 0 && left.roles.get(plan.primary.name) === "primary"
      ? [
          `a failover is still open at ${fewOf(open)}: if it promotes a replica, writes to ${plan.primary.name} are lost until you run REPLICAOF there, or the Sentinels do`
        ]
      : [])
  )
})

/** Reads the servers until nothing is wrong, or for as long as a sound failover could still be spreading. */
const settled = (connections: Connections, plan: Plan, isReleased: boolean) =>
  poll(agreementMillis, readAftermath(connections, plan, isReleased), (left) => faultsIn(plan, left).length === 0)

/** Sends the old primary's clients away, and ends its pause. */
const release = Effect.fnUntraced(function* (connections: Connections, plan: Plan) {
  const warnings = yield* Effect.match(toPrimary(connections, plan, "CLIENT KILL", "TYPE", "normal"), {
    onSuccess: () => [],
    onFailure: (failure) => [`${explainCommandFailure(failure)}; its clients get errors until they reconnect`]
  })
  return { warnings, isReleased: yield* Effect.isSuccess(toPrimary(connections, plan, "CLIENT UNPAUSE")) }
})

/** Saves the old primary's new role, and reads back what the handover has left. */
const finish = Effect.fnUntraced(function* (
  connections: Connections,
  plan: Plan,
  { name: leader }: Candidate,
  { isReleased, warnings }: { readonly isReleased: boolean; readonly warnings: ReadonlyArray<string> }
) {
  const saved = yield* Effect.result(toPrimary(connections, plan, "CONFIG REWRITE"))
  const faults = faultsIn(plan, yield* settled(connections, plan, isReleased))
  if (faults.length > 0) return yield* unknown(`the Sentinels have promoted ${leader}`, ...faults)
  if (Result.isSuccess(saved)) return { leader, warnings } satisfies HandedOver
  const unsaved = `${explainCommandFailure(saved.failure)}; after a restart it may be a second primary until the Sentinels notice`
  if (yield* awaitDeparture(connections, plan)) return { leader, warnings: [...warnings, unsaved] }
  return yield* unknown(
    `${leader} is the primary now, but clients still send their writes to ${plan.primary.name}`,
    unsaved,
    "move those clients before you restart it, or their writes will be lost"
  )
})

/**
 * Whether the clients stop writing to the old primary. It rejects their writes now, but might accept and drop them
 * after a restart.
 */
const awaitDeparture = Effect.fnUntraced(function* (connections: Connections, { primary }: Plan) {
  const rejected = Effect.map(
    infoAt(connections, primary.address, "errorstats"),
    (info) => info?.["errorstat_READONLY"]
  )
  const isQuiet = Effect.zipWith(rejected, Effect.delay(rejected, quietMillis), (before, after) => before === after)
  return yield* poll(departureMillis - quietMillis, isQuiet, (is) => is)
})

/** Reads back whom the Sentinels give their clients. Returns a warning if some of them still name another server. */
const awaitAgreement = Effect.fnUntraced(function* (connections: Connections, plan: Plan, successor: Candidate) {
  const probe = Effect.map(namedPrimaries(connections, plan), (named) =>
    named.every((address) => isAt(successor, address))
  )
  return (yield* poll(agreementMillis, probe, (is) => is))
    ? []
    : [`not all Sentinels name ${successor.name} as the primary of ${plan.name} yet; run coterie check`]
})
