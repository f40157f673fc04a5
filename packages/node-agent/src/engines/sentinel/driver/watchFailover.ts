/** Reads the servers and Sentinels of one group while it fails over. It changes nothing. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { fieldsOf, formatAddress, listOf, readFields, textOf } from "../../valkey/driver/core/replies.ts"
import { readInstance } from "./ask.ts"
import type { Connections } from "./connections.ts"
import type { Aftermath } from "./core/aftermath.ts"
import { isAt, isFailingOver } from "./core/facts.ts"
import type { Candidate, Plan } from "./core/planHandOver.ts"

/** Maximum wait for a promotion. */
export const promotionMillis = 20_000

/** A Sentinel orders a promotion once, and then reads the replica every second over the same connection. */
const obeyMillis = 2500

/** Undefined if the request fails or is slow: a promotion closes our connections too. */
const briefly = <A>(request: Effect.Effect<A, unknown>): Effect.Effect<A | undefined> =>
  Effect.orElseSucceed(Effect.timeout(Effect.interruptible(request), "1 second"), () => undefined)

/** Polls until `isDone` accepts a value or the time is up, and returns the last value. */
export const poll = Effect.fnUntraced(function* <A>(
  millis: number,
  probe: Effect.Effect<A>,
  isDone: (value: A) => boolean
) {
  const end = (yield* monotonicMillis) + millis
  for (;;) {
    const value = yield* probe
    if (isDone(value) || (yield* monotonicMillis) >= end) return value
    yield* Effect.sleep(20)
  }
})

/** The fields of these sections of `INFO`; undefined if the server does not answer. */
export const infoAt = ({ toServer }: Connections, address: string, ...sections: ReadonlyArray<string>) =>
  briefly(Effect.map(toServer(address, "INFO", ...sections), (reply) => readFields(textOf(reply))))

/** Only Valkey shows a pause. */
export const showsPause = (info: Readonly<Record<string, string>> | undefined): boolean =>
  (info?.["paused_actions"] ?? "none") !== "none"

/** Waits until the candidates have all that the primary has written so far. Returns that offset, and those that lack it. */
export const awaitCatchUp = Effect.fnUntraced(function* (
  connections: Connections,
  { candidates, primary }: Plan,
  millis: number
) {
  const own = yield* infoAt(connections, primary.address, "replication")
  const offset = Number(own?.["master_repl_offset"])
  const lags = ({ address }: Candidate) =>
    Effect.map(
      infoAt(connections, address, "replication"),
      (its) =>
        own?.["role"] !== "master" ||
        its?.["master_replid"] !== own["master_replid"] ||
        Number(its?.["master_repl_offset"]) < offset
    )
  const probe = Effect.filter(candidates, lags, { concurrency: "unbounded" })
  return { offset, lagging: yield* poll(millis, probe, (lagging) => lagging.length === 0) }
})

/** Whether the Sentinel is failing the primary over, or has done so; undefined if it does not tell. */
export const isUnderWay = ({ toSentinel }: Connections, { name, primary }: Plan, sentinel: string) =>
  briefly(
    Effect.map(toSentinel(sentinel, "SENTINEL MASTER", name), (reply) => {
      const seen = readInstance(reply)
      return isFailingOver({ primary: seen }) || !isAt(primary, seen.address)
    })
  )

/** The Sentinels that are failing the primary over, or have done so. */
export const sentinelsUnderWay = (connections: Connections, plan: Plan) =>
  Effect.filter(
    plan.sentinels,
    (sentinel) => Effect.map(isUnderWay(connections, plan, sentinel), (answer) => answer === true),
    { concurrency: "unbounded" }
  )

/** The primary that each Sentinel gives its clients; undefined where one does not answer. */
export const namedPrimaries = ({ toSentinel }: Connections, { name, sentinels }: Plan) =>
  Effect.forEach(
    sentinels,
    (sentinel) =>
      Effect.map(briefly(toSentinel(sentinel, "SENTINEL GET-MASTER-ADDR-BY-NAME", name)), (reply) => {
        const [host, port] = listOf(reply).map(textOf)
        return host === undefined ? undefined : formatAddress(host, Number(port))
      }),
    { concurrency: "unbounded" }
  )

/** The replica that the Sentinel has chosen, if the Sentinel has just read it and found it still a replica. */
const unpromoted = ({ toSentinel }: Connections, { name, sentinel }: Plan) =>
  briefly(
    Effect.map(toSentinel(sentinel, "SENTINEL REPLICAS", name), (reply) =>
      listOf(reply)
        .filter((entry) => {
          const fields = fieldsOf(entry)
          return fields.get("role-reported") !== "master" && Number(fields.get("info-refresh")) < 1500
        })
        .map(readInstance)
        .find(({ flags }) => flags.includes("promoted") && !flags.includes("disconnected"))
    )
  )

/**
 * How a failover has ended, or stands. With `disobeyed`, the replica has rejected its promotion, and the Sentinel only
 * waits for its timeout.
 */
export type Promotion =
  | { readonly outcome: "promoted"; readonly successor: Candidate }
  | { readonly outcome: "disobeyed"; readonly replica: string }
  | { readonly outcome: "givenUp" | "open" }

/**
 * Only a Sentinel's word counts. A replica that has crashed may come back as an empty primary, which nobody must
 * follow.
 */
export const awaitPromotion = (connections: Connections, plan: Plan): Effect.Effect<Promotion> => {
  let chosenAt: number | undefined
  const probe = Effect.gen(function* (): Effect.fn.Return<Promotion> {
    const isGoingOn = yield* isUnderWay(connections, plan, plan.sentinel)
    const named = yield* namedPrimaries(connections, plan)
    const successor = plan.candidates.find((candidate) => named.some((address) => isAt(candidate, address)))
    if (successor !== undefined) return { outcome: "promoted", successor }
    const chosen = yield* unpromoted(connections, plan)
    const now = yield* monotonicMillis
    if (chosen !== undefined) chosenAt ??= now
    const isOverdue = chosen !== undefined && now - (chosenAt ?? now) > obeyMillis
    if (isGoingOn !== false && !isOverdue) return { outcome: "open" }
    // Another Sentinel may have taken the paused primary for dead.
    if ((yield* sentinelsUnderWay(connections, plan)).some((one) => one !== plan.sentinel)) return { outcome: "open" }
    if (chosen === undefined || isGoingOn === false) return { outcome: "givenUp" }
    return (yield* isUnmoved(connections, plan, chosen.address))
      ? { outcome: "disobeyed", replica: chosen.address }
      : { outcome: "open" }
  })
  return poll(promotionMillis, probe, ({ outcome }) => outcome !== "open")
}

/**
 * Whether the Sentinel has sent its order, both servers still have their old roles, and the primary is not waiting for
 * its successor.
 */
const isUnmoved = Effect.fnUntraced(function* (connections: Connections, plan: Plan, replica: string) {
  const { name, primary, sentinel } = plan
  const watch = fieldsOf(yield* briefly(connections.toSentinel(sentinel, "SENTINEL MASTER", name)))
  if (watch.get("failover-state") !== "wait_promotion") return false
  const own = yield* infoAt(connections, primary.address, "replication")
  const its = yield* infoAt(connections, replica, "replication")
  return own?.["role"] === "master" && own["master_failover_state"] === "no-failover" && its?.["role"] === "slave"
})

/**
 * `isReleased` says whether the old primary has confirmed the end of its pause. That counts where `INFO` does not show
 * a pause.
 */
export const readAftermath = Effect.fnUntraced(function* (connections: Connections, plan: Plan, isReleased: boolean) {
  const servers = [plan.primary, ...plan.replicas]
  const [infos, named] = yield* Effect.all(
    [
      Effect.forEach(servers, ({ address }) => infoAt(connections, address, "replication", "clients"), {
        concurrency: "unbounded"
      }),
      namedPrimaries(connections, plan)
    ],
    { concurrency: 2 }
  )
  const roles = servers.flatMap(({ name }, index) => {
    const role = infos[index]?.["role"]
    return role === undefined ? [] : [[name, role === "master" ? "primary" : "replica"] as const]
  })
  const isPaused = infos[0]?.["paused_actions"] === undefined ? !isReleased : showsPause(infos[0])
  return { roles: new Map(roles), named, isPaused } satisfies Aftermath
})
