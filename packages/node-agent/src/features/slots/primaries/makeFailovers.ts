/** Carries failovers out, one at a time and with the same checks for operators and for placement. */
import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import { FailoverFailed, type ValkeyFailover } from "@coterie/rebalancer/engine/valkey"
import { Effect, Metric, Schema, Semaphore } from "effect"

import type { Promotion } from "../../../engines/valkey/primaries/core/placePrimaries.ts"
import { PeerNetwork } from "../../../runtime/cluster/PeerNetwork.ts"
import { gather, livingAgents } from "../../../runtime/peers/gather.ts"
import { Groups } from "../../groups/Groups.ts"
import type { LeaderCause } from "../../groups/history/LeaderChange.ts"
import { failoversTotal } from "./failoversTotal.ts"
import type { RoleWatch } from "./watchRoles.ts"

/** The failovers of this agent. */
export interface Failovers {
  /** Hold it from the reading that a failover rests on until its end. */
  readonly turn: Semaphore.Semaphore
  /** Why none may start now. */
  readonly obstacle: Effect.Effect<string | undefined>
  readonly checkRights: ValkeyFailover["Service"]["checkRights"]
  /** Returns the shard's new epoch, if it could be read. */
  run(move: Omit<Promotion, "reason">, cause: LeaderCause): Effect.Effect<number | undefined, FailoverFailed>
  /** When a server was last asked, in monotonic ms. */
  readonly askedAtMillis: () => number
}

/** Whether an agent moves slots or fails a shard over. It does both when an operator asks it, and need not lead for that. */
const movingCall = PeerCall.make({ name: "slots.moving", reply: Schema.Boolean })

/** Answers the other agents until the scope closes. */
export const makeFailovers = Effect.fnUntraced(function* (
  engine: ValkeyFailover["Service"],
  roles: RoleWatch
) {
  const [{ members, self }, { calls }, { observer }] = [yield* Membership, yield* PeerNetwork, yield* Groups]
  const turn = yield* Semaphore.make(1)
  let askedAtMillis = -Infinity
  /** Set before the others are asked: of two agents that begin at the same moment, at least one hears of the other. */
  let isFailingOver = false
  yield* movingCall.serve(calls, () => Effect.map(engine.isMoving, (isMoving) => isMoving || isFailingOver))

  const othersMoves = Effect.gen(function* () {
    const others = livingAgents(yield* members).filter((id) => id !== self)
    const { answers } = yield* gather(others, (agent) => movingCall.call(calls, agent))
    const mover = answers.find(({ value }) => value)?.agent
    return mover === undefined ? undefined : `the agent ${mover} is moving slots or a primary`
  })

  const count = Effect.fnUntraced(function* (outcome: string, fields: object) {
    askedAtMillis = yield* monotonicMillis
    yield* Metric.update(Metric.withAttributes(failoversTotal, { outcome }), 1)
    yield* Effect.logInfo("a failover was requested", { event: "shard.failover", ...fields, outcome })
  })

  const run: Failovers["run"] = Effect.fnUntraced(function* ({ replica, shard }, cause) {
    const detail = yield* othersMoves
    if (detail !== undefined) return yield* new FailoverFailed({ kind: "blocked", detail })
    const asked = { group: shard.name, to: replica.name, cause }
    const end = yield* observer.noteHandOver(asked)
    yield* Effect.tapError(engine.promote(replica, shard.primary), ({ kind }) =>
      Effect.andThen(
        kind === "unknown" ? Effect.void : end(undefined),
        kind === "blocked" ? Effect.void : count(kind, asked)
      )
    )
    yield* count("moved", asked)
    // This reading also records the failover.
    const after = yield* Effect.orElseSucceed(roles.fresh, () => [])
    const term = after.find(({ primary }) => primary.id === replica.id)?.epoch
    yield* end({ term })
    return term
  })

  return {
    turn,
    checkRights: (addresses) => engine.checkRights(addresses),
    obstacle: Effect.filterOrElse(
      engine.obstacle,
      (own) => own !== undefined,
      () => othersMoves
    ),
    // The servers go on when the caller gives up, and slots must not move meanwhile.
    run: (move, cause) =>
      Effect.acquireUseRelease(
        Effect.sync(() => void (isFailingOver = true)),
        () => Effect.uninterruptible(run(move, cause)),
        () => Effect.sync(() => void (isFailingOver = false))
      ),
    askedAtMillis: () => askedAtMillis
  } satisfies Failovers
})
