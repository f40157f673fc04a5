/** Keeps a failover from running while any agent moves slots or another primary. */
import { Membership, PeerCall } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { HandOverFailed } from "../../../engines/HandOver.ts"
import type { ValkeyFailover } from "../../../engines/valkey/driver/valkey.ts"
import { checkPermissions, promote } from "../../../engines/valkey/failover.ts"
import { gather, livingAgents } from "../../../peers/gather.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import type { Role } from "./core/shardRoles.ts"

/**
 * Whether an agent is moving slots or failing a shard over. An operator can ask any agent for that, not only the
 * leader.
 */
const movingCall = PeerCall.make({ name: "slots.moving", reply: Schema.Boolean })

const blocked = (detail: string) => new HandOverFailed({ kind: "notNow", reason: "blocked", detail })

/** Answers the other agents until the scope closes. */
export const makeExclusiveFailover = Effect.fnUntraced(function* (engine: ValkeyFailover["Service"]) {
  const { members, self } = yield* Membership
  const { calls } = yield* PeerNetwork
  /** Set before the others are asked: of two agents that begin at the same moment, at least one learns of the other. */
  let isFailingOver = false
  yield* movingCall.serve(calls, () => Effect.map(engine.isMoving, (isMoving) => isMoving || isFailingOver))

  const othersMoves = Effect.gen(function* () {
    const others = livingAgents(yield* members).filter((id) => id !== self)
    const { answers } = yield* gather(others, (agent) => movingCall.call(calls, agent))
    const mover = answers.find(({ value }) => value)?.agent
    return mover === undefined ? undefined : `the agent ${mover} is moving slots or a primary`
  })
  const obstacle = Effect.filterOrElse(
    engine.obstacle,
    (own) => own !== undefined,
    () => othersMoves
  )
  const alone = Effect.fnUntraced(
    function* <A>(failover: Effect.Effect<A, HandOverFailed>) {
      isFailingOver = true
      const detail = yield* othersMoves
      return yield* detail === undefined ? failover : Effect.fail(blocked(detail))
    },
    Effect.ensuring(Effect.sync(() => void (isFailingOver = false)))
  )

  return {
    /** Says why no failover may start now. */
    obstacle,
    /**
     * Checks all replicas, because any of them may be the best by the time of the failover. Returns what could not be
     * checked.
     */
    check: Effect.fnUntraced(function* (replicas: ReadonlyArray<Role>) {
      const unchecked = yield* checkPermissions(
        engine,
        replicas.map(({ address }) => address)
      )
      const detail = yield* obstacle
      return detail === undefined ? unchecked : yield* blocked(detail)
    }),
    promote: (replica: Role, primary: Role) => alone(promote(engine, replica, primary)),
    /** As `promote`, for a failover that the caller sends. */
    run: <A>(failover: Effect.Effect<A>) =>
      alone(Effect.mapError(engine.betweenMoves(failover), ({ detail }) => blocked(detail)))
  }
})
