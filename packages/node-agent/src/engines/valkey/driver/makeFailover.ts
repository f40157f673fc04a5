/** Sends `CLUSTER FAILOVER`, and reads the servers until they show its outcome. */
import { Effect, Option, Schedule, type Semaphore } from "effect"

import { checkRights, need, type Precheck } from "./checkRights.ts"
import { ownNode } from "./core/clusterNodes.ts"
import { findMovingSlots, findObstacle } from "./core/clusterView.ts"
import { rightFor } from "./core/refusals.ts"
import type { Cluster } from "./makeCluster.ts"
import { askPrimary } from "./observe.ts"
import { askNodeList } from "./readCluster.ts"
import type { ValkeyCommandFailed } from "./ValkeyClient.ts"
import { FailoverFailed, type ValkeyFailover } from "./ValkeyFailover.ts"

/** By default the servers give a failover up after 5 s. */
const polling = Schedule.upTo(Schedule.spaced("50 millis"), { duration: "8 seconds" })

const slotsAreMoving = "slots are moving"

/** `promote` first reads the primaries, which takes permissions of its own. */
const deniedReading = (
  { options, send }: Pick<Cluster, "options" | "send">,
  address: string
): Effect.Effect<Precheck["blockers"]> =>
  Effect.match(askPrimary({ send, isTls: options().tls !== undefined }, address), {
    onSuccess: () => [],
    onFailure: ({ command, detail }) =>
      detail.startsWith("NOPERM")
        ? [
            {
              problem: `${address} refuses ${command}`,
              remedy: `grant Coterie's user ${rightFor(command)} on every server`
            }
          ]
        : []
  })

/**
 * `turn` is held while this process moves slots. Redis 8.8 can crash when a failover meets a slot that is changing
 * hands.
 */
export const makeFailover = (
  { observe, options, send }: Cluster,
  turn: Semaphore.Semaphore
): ValkeyFailover["Service"] => {
  const isMoving = Effect.map(turn.withPermitsIfAvailable(1)(Effect.void), Option.isNone)
  const betweenMoves: ValkeyFailover["Service"]["betweenMoves"] = (failover) =>
    Effect.flatMap(turn.withPermitsIfAvailable(1)(failover), (done) =>
      Option.isSome(done)
        ? Effect.succeed(done.value)
        : Effect.fail(new FailoverFailed({ kind: "blocked", detail: slotsAreMoving }))
    )
  const serversObstacle = Effect.match(observe, {
    onSuccess: findObstacle,
    onFailure: ({ message }) => message
  })
  const ownNodeAt = (address: string) =>
    Effect.match(askNodeList(send, address), { onSuccess: ownNode, onFailure: () => undefined })

  const promote: ValkeyFailover["Service"]["promote"] = Effect.fnUntraced(function* (replica, primary) {
    const obstacle = yield* serversObstacle
    if (obstacle !== undefined) return yield* new FailoverFailed({ kind: "blocked", detail: obstacle })
    // A command that got no answer may have arrived.
    yield* send(replica.address, "CLUSTER FAILOVER").pipe(
      Effect.catch((error) => (error.isRefusal ? Effect.fail(refused(error)) : Effect.void))
    )
    yield* Effect.repeat(ownNodeAt(primary.address), {
      schedule: polling,
      until: (former) => former?.primaryId === replica.id
    })
    const promoted = yield* ownNodeAt(replica.address)
    if (promoted === undefined)
      return yield* new FailoverFailed({
        kind: "unknown",
        detail: `${replica.address} stopped answering during its failover; coterie engine shows the primary`
      })
    if (promoted.slots.length === 0)
      return yield* new FailoverFailed({
        kind: "timedOut",
        detail: `${replica.address} did not take over from ${primary.address} in time; its log says why`
      })
  })

  return {
    isMoving,
    movingSlots: Effect.match(observe, { onSuccess: findMovingSlots, onFailure: ({ message }) => message }),
    obstacle: Effect.flatMap(isMoving, (is) => (is ? Effect.succeed(slotsAreMoving) : serversObstacle)),
    checkRights: Effect.fnUntraced(function* (addresses) {
      const { blockers, unchecked } = yield* checkRights(
        send,
        addresses.map((address) => need(address, options().username, "+cluster|failover", "CLUSTER FAILOVER"))
      )
      const denied = yield* Effect.forEach(addresses, (address) => deniedReading({ options, send }, address), {
        concurrency: 8
      })
      return { blockers: [...blockers, ...denied.flat().slice(0, 1)], unchecked }
    }),
    betweenMoves,
    promote: (replica, primary) => betweenMoves(promote(replica, primary))
  }
}

const refused = ({ address, detail, message }: ValkeyCommandFailed): FailoverFailed =>
  detail.startsWith("NOPERM")
    ? new FailoverFailed({
        kind: "denied",
        detail: `${address} refuses CLUSTER FAILOVER; grant Coterie's user +cluster|failover on every server`
      })
    : new FailoverFailed({ kind: "blocked", detail: message })
