/** Has the Sentinels fail a primary over without losing an acknowledged write. They choose the successor, and they promote it. */
import { fewOf } from "@coterie/election/rules"
import { monotonicMillis } from "@coterie/membership"
import { Effect, Result, Schedule } from "effect"

import { explainCommandFailure } from "../valkey/core/refusals.ts"
import { formatAddress, listOf, parseAddress, readFields, textOf } from "../valkey/core/replies.ts"
import type { ValkeyCommandFailed } from "../valkey/ValkeyClient.ts"
import { readInstance } from "./ask.ts"
import type { Connections } from "./connections.ts"
import { isAt, isFailingOver } from "./core/facts.ts"
import type { Plan } from "./core/planHandOver.ts"
import { HandOverError } from "./HandOverError.ts"

/** The pause ends by itself after this time, should this process die. */
const pauseMillis = 25_000
const promotionMillis = 20_000
const catchUpMillis = 1000
/** Sentinels tell each other of the new primary within 2 s. */
const agreementMillis = 3000

/** A hand-over that is done. */
export interface HandedOver {
  /** The new primary. */
  readonly leader: string
  /** What the operator must still see to, one sentence each. */
  readonly warnings: ReadonlyArray<string>
}

type Candidate = Plan["candidates"][number]

const failed = (kind: HandOverError["kind"], detail: string) => new HandOverError({ kind, detail })

/** Undefined if the request fails or is slow: a promotion closes our connections too. */
const briefly = <A>(request: Effect.Effect<A, unknown>): Effect.Effect<A | undefined> =>
  Effect.orElseSucceed(Effect.timeout(Effect.interruptible(request), "1 second"), () => undefined)

/** The first value that `look` gives; undefined if there is none in time. */
const within = Effect.fnUntraced(function* <A>(millis: number, look: Effect.Effect<A | undefined>) {
  for (
    const end = (yield* monotonicMillis) + millis;
    (yield* monotonicMillis) < end;
    yield* Effect.sleep(20)
  ) {
    const found = yield* look
    if (found !== undefined) return found
  }
  return undefined
})

const replicationAt = ({ toServer }: Connections, address: string) =>
  briefly(Effect.map(toServer(address, "INFO", "replication"), (reply) => readFields(textOf(reply))))

/** `SENTINEL FAILOVER ... COORDINATED`: the primary pauses and waits for its successor by itself. */
export const handOverCoordinated = Effect.fnUntraced(function* (connections: Connections, plan: Plan) {
  yield* askForFailover(connections, plan, "COORDINATED")
  const successor = yield* awaitPromotion(connections, plan)
  const warnings = [...(yield* awaitAgreement(connections, plan, successor))]
  return { leader: successor.name, warnings } satisfies HandedOver
}, Effect.uninterruptible)

/** For other versions. After a plain `SENTINEL FAILOVER`, the old primary would go on accepting writes for about 10 s, and then drop them. */
export const handOverPaused = Effect.fnUntraced(function* (connections: Connections, plan: Plan) {
  const { address } = plan.primary
  const send = (command: string, ...words: ReadonlyArray<string>) =>
    Effect.retry(connections.toServer(address, command, ...words), {
      while: ({ isRefusal }) => !isRefusal,
      schedule: Schedule.recurs(1)
    })
  const pausedAt = yield* monotonicMillis
  const { offset, successor } = yield* Effect.gen(function* () {
    yield* Effect.mapError(send("CLIENT PAUSE", String(pauseMillis), "WRITE"), (failure) =>
      failed("notNow", explainCommandFailure(failure))
    )
    const offset = yield* awaitCatchUp(connections, plan, pausedAt)
    yield* askForFailover(connections, plan)
    return { offset, successor: yield* awaitPromotion(connections, plan) }
  }).pipe(
    // A fail-over that has begun cannot be called off, so the pause stays while one may be running.
    Effect.tapError(({ kind }) => (kind === "unknown" ? Effect.void : Effect.ignore(send("CLIENT UNPAUSE"))))
  )

  const lastOffset = Number((yield* replicationAt(connections, address))?.["master_repl_offset"] ?? offset)
  const { host, port } = parseAddress(successor.address)
  yield* Effect.mapError(send("REPLICAOF", host, String(port)), (failure) =>
    failed(
      "unknown",
      `${successor.name} is the primary now, but ${explainCommandFailure(failure)}; make it a replica before its pause ends, or writes to it will be lost`
    )
  )
  const heldMillis = (yield* monotonicMillis) - pausedAt
  // Clients that reconnect must be sent to the new primary.
  const disagreement = yield* awaitAgreement(connections, plan, successor)
  const warnings = yield* Effect.forEach(
    [
      [send("CLIENT KILL", "TYPE", "normal"), "its clients get errors until they reconnect"],
      [send("CLIENT UNPAUSE"), "its pause ends by itself"],
      [send("CONFIG REWRITE"), "after a restart it is a second primary until the Sentinels notice"]
    ] as const,
    ([request, effect]) => orWarning(request, effect)
  )
  // During a pause, only a ping of 14 bytes, at most once a second, enters the stream of writes.
  if (heldMillis >= pauseMillis || lastOffset - offset > 14 * Math.ceil(heldMillis / 1000))
    return yield* failed(
      "unknown",
      `${successor.name} is the primary now, but the pause of ${address} ended too early, so writes may be lost`
    )
  return { leader: successor.name, warnings: [...disagreement, ...warnings.flat()] } satisfies HandedOver
}, Effect.uninterruptible)

const orWarning = (request: Effect.Effect<unknown, ValkeyCommandFailed>, effect: string) =>
  Effect.match(request, {
    onSuccess: () => [],
    onFailure: (failure) => [`${explainCommandFailure(failure)}; ${effect}`]
  })

/** Waits until every candidate has all writes of the paused primary, and returns that offset. */
const awaitCatchUp = Effect.fnUntraced(function* (connections: Connections, plan: Plan, pausedAt: number) {
  const { candidates, primary } = plan
  const own = yield* replicationAt(connections, primary.address)
  if (own?.["role"] !== "master")
    return yield* failed("notNow", `${primary.name} does not serve as a primary`)
  const offset = Number(own["master_repl_offset"])
  const lags = ({ address }: Candidate) =>
    Effect.map(
      replicationAt(connections, address),
      (its) =>
        its === undefined ||
        its["master_replid"] !== own["master_replid"] ||
        Number(its["master_repl_offset"]) < offset
    )
  let lagging = candidates
  const look = Effect.map(
    Effect.suspend(() => Effect.filter(lagging, lags, { concurrency: "unbounded" })),
    (left) => {
      lagging = left
      return left.length === 0 ? true : undefined
    }
  )
  yield* within(catchUpMillis, look)
  const isLate = (yield* monotonicMillis) - pausedAt > plan.downAfterMillis / 2
  if (lagging.length === 0 && !isLate) return offset
  const slow = fewOf((lagging.length > 0 ? lagging : candidates).map(({ name }) => name))
  // Another operator's hand-over may rely on this pause.
  return yield* (yield* isUnderWay(connections, plan)) === true
    ? failed("unknown", `another fail-over of ${plan.name} has begun`)
    : failed("notNow", `${slow} did not catch up in time, so ${primary.name} stays the primary`)
})

/** Goes on if a fail-over is running already, or if the answer is lost: the Sentinel then shows whether one has begun. */
const askForFailover = Effect.fnUntraced(function* (
  { toSentinel }: Connections,
  { name, sentinel }: Plan,
  ...words: ReadonlyArray<string>
) {
  const asked = yield* Effect.result(toSentinel(sentinel, "SENTINEL FAILOVER", name, ...words))
  if (Result.isSuccess(asked) || asked.failure.detail.startsWith("INPROG")) return
  const detail = explainCommandFailure(asked.failure)
  if (asked.failure.isRefusal) return yield* failed("notNow", detail)
})

/** Whether the Sentinel is failing the primary over, or has done so; undefined if it does not tell. */
const isUnderWay = ({ toSentinel }: Connections, { name, primary, sentinel }: Plan) =>
  briefly(
    Effect.map(toSentinel(sentinel, "SENTINEL MASTER", name), (reply) => {
      const seen = readInstance(reply)
      return isFailingOver({ primary: seen }) || !isAt(primary, seen.address)
    })
  )

/** The primary that each Sentinel gives its clients; undefined where one does not answer. */
const namedPrimaries = ({ toSentinel }: Connections, { name, sentinels }: Plan) =>
  Effect.forEach(
    sentinels,
    (sentinel) =>
      Effect.map(briefly(toSentinel(sentinel, "SENTINEL GET-MASTER-ADDR-BY-NAME", name)), (reply) => {
        const [host, port] = listOf(reply).map(textOf)
        return host === undefined ? undefined : formatAddress(host, Number(port))
      }),
    { concurrency: "unbounded" }
  )

/** Only a Sentinel's word counts. A replica that has crashed may come back as an empty primary, which nobody must follow. */
const awaitPromotion = Effect.fnUntraced(function* (connections: Connections, plan: Plan) {
  const { candidates, name, primary, sentinel } = plan
  const look = Effect.gen(function* () {
    const isGoingOn = yield* isUnderWay(connections, plan)
    const named = yield* namedPrimaries(connections, plan)
    const promoted = candidates.find((candidate) => named.some((address) => isAt(candidate, address)))
    return promoted ?? (isGoingOn === false ? ("givenUp" as const) : undefined)
  })
  const outcome = yield* within(promotionMillis, look)
  if (outcome === "givenUp")
    return yield* failed(
      "notNow",
      `the Sentinel ${sentinel} gave the fail-over of ${name} up; its log says why`
    )
  return (
    outcome ??
    (yield* failed(
      "unknown",
      `the Sentinels promoted no replica of ${name} within ${promotionMillis / 1000} s; if they still do, writes to ${primary.name} may be lost`
    ))
  )
})

/** Reads back whom the Sentinels give their clients. Returns a warning if some of them still name another server. */
const awaitAgreement = Effect.fnUntraced(function* (
  connections: Connections,
  plan: Plan,
  successor: Candidate
) {
  const look = Effect.map(namedPrimaries(connections, plan), (named) =>
    named.every((address) => isAt(successor, address)) ? true : undefined
  )
  return (yield* within(agreementMillis, look)) === true
    ? []
    : [`not all Sentinels name ${successor.name} as the primary of ${plan.name} yet; run coterie check`]
})
