/**
 * Coordinates the shards of the whole cluster while this node leads.
 *
 * It decides nothing itself: the core does. What the core decided is sent only if leadership still lasts right after
 * the decision.
 */
import type { LeaderLease } from "@coterie/election"
import { runName } from "@coterie/election/core/memberRuns"
import { driveCore, leaseClock } from "@coterie/election/driveCore"
import type { NodeId } from "@coterie/membership"
import { Clock, Deferred, Effect, Exit, Random, type Scope } from "effect"

import type { Plan } from "../../planner/core/model/plan.ts"
import type { Answer, Ask, Renewal } from "../core/messages.ts"
import { countDropped } from "../shardMessages.ts"
import { coordinatorDeadlineMillis, mayResign, startCoordinator, stepCoordinator } from "./core/coordinator.ts"
import type { CoordinatorEffect, CoordinatorEvent, CoordinatorState, ShardTiming } from "./core/coordinatorState.ts"
import { reportOwners } from "./ownerMetrics.ts"
import { type PlanShardSet, planShardSets } from "./planShardSets.ts"
import { takeTerms, type Term } from "./takeTerms.ts"
import { watchCluster } from "./watchCluster.ts"

export interface ShardCoordinator {
  /** Answers a renewal; undefined while this node does not lead. */
  readonly renew: (from: NodeId, renewal: Renewal) => Effect.Effect<Answer | undefined>
  /**
   * Returns once this node can stop and leave no shard waiting for the next coordinator; at once while it does not
   * lead.
   */
  readonly mayStop: Effect.Effect<void>
  /** Reads what the coordinator knows, as of now; undefined while this node does not lead. */
  readonly read: <A>(look: (state: CoordinatorState, nowMillis: number) => A) => Effect.Effect<A | undefined>
}

/** A leadership of this node, and what the coordinator knows in it. */
interface Leading {
  readonly lease: LeaderLease["Service"]
  readonly state: CoordinatorState
  readonly plan: PlanShardSet
  /** Gets the term of a host that obeys a coordinator which the election has forgotten. */
  readonly outranked: Deferred.Deferred<number>
}

/**
 * Coordinates whenever this node leads, until the scope closes. `requestRenewal` asks a node to renew, without waiting
 * for it.
 */
export const coordinateShards = Effect.fnUntraced(function* (
  timing: ShardTiming,
  requestRenewal: (node: NodeId, ask: Ask) => Effect.Effect<void>
) {
  const watch = yield* watchCluster
  const scope = yield* Effect.scope
  const nowMillis = yield* leaseClock
  /** The latest leadership: one that continues it goes on with what it knew. */
  let latest: Leading | undefined
  let isLeading = false
  const reporting = yield* reportOwners(() => (isLeading ? latest?.state : undefined))

  const planned: Dependencies["planned"] = (state, space, plan) =>
    // A plan of an earlier leadership is no longer wanted.
    latest?.state === state ? driver.apply({ _tag: "Planned", space, plan }) : Effect.void

  const driver = yield* driveCore<CoordinatorEvent, CoordinatorEffect>({
    nowMillis,
    step: (event, nowMillis) =>
      latest === undefined ? [] : reporting(stepCoordinator(latest.state, event, nowMillis)),
    deadlineMillis: () => (isLeading && latest ? coordinatorDeadlineMillis(latest.state) : Infinity),
    tick: { _tag: "Tick" },
    perform: (effect) =>
      latest === undefined ? Effect.void : perform(effect, latest, { requestRenewal, planned, scope })
  })

  const coordinate = Effect.fnUntraced(function* ({ lease, ...taken }: Term) {
    const known = latest !== undefined && isContinuedBy(latest, lease) ? latest.state : undefined
    const state = known ?? startCoordinator({ ...taken, id: yield* drawId, timing }, yield* nowMillis)
    const outranked = yield* Deferred.make<number>()
    latest = { lease, state, outranked, plan: yield* planShardSets }
    if (known !== undefined) yield* driver.apply({ _tag: "TermRose", term: taken.term })
    isLeading = true
    yield* Effect.addFinalizer(() => Effect.sync(() => reporting(void (isLeading = false))))
    return yield* Effect.raceFirst(Deferred.await(outranked), watch(driver.apply))
  })
  yield* Effect.forkScoped(takeTerms(coordinate))

  return {
    renew: Effect.fnUntraced(function* (from, renewal) {
      // Of the moment before the decision: a later leadership does not vouch for it.
      const lease = latest?.lease
      if (!isLeading) return undefined
      const effects = yield* driver.apply({ _tag: "Renewed", from, renewal })
      const decided = effects.find(({ _tag }) => _tag === "Answer")
      return decided?._tag === "Answer" && (yield* holds(lease)) ? decided.answer : undefined
    }),
    mayStop: driver.until(() => !isLeading || latest === undefined || mayResign(latest.state)),
    read: (look) => Effect.map(nowMillis, (now) => (isLeading && latest ? look(latest.state, now) : undefined))
  } satisfies ShardCoordinator
})

/** What the coordinator acts with. */
interface Dependencies {
  readonly requestRenewal: (node: NodeId, ask: Ask) => Effect.Effect<void>
  readonly planned: (state: CoordinatorState, space: string, plan: Plan) => Effect.Effect<unknown>
  readonly scope: Scope.Scope
}

const perform = (
  effect: CoordinatorEffect,
  { lease, outranked, plan, state }: Leading,
  { planned, scope, requestRenewal }: Dependencies
): Effect.Effect<unknown> => {
  switch (effect._tag) {
    case "Answer":
      // `renew` sends it.
      return Effect.void
    case "Ask":
      return Effect.when(requestRenewal(effect.to, effect.ask), holds(lease))
    case "Plan":
      return plan(effect.space, effect.snapshot).pipe(
        // Receiving 100,000 moves and taking them in each take a long turn of the event loop.
        Effect.tap(Effect.yieldNow),
        Effect.flatMap((made) => planned(state, effect.space, made)),
        Effect.forkIn(scope)
      )
    case "Outranked":
      return Deferred.succeed(outranked, effect.term)
    case "Probation":
      return Effect.logWarning(onProbation, { name: effect.space, node: effect.node, shard: effect.shard })
    case "Dropped":
      return countDropped(effect.reason)
  }
}

const onProbation =
  "a shard that ran well before fails at its new owner, so it goes back. That process gets shards only on trial until one runs there; its log has the error"

const drawId = Effect.zipWith(Clock.currentTimeMillis, Random.next, runName)

/** Whether nobody else has coordinated since, so that what the coordinator knew still holds. */
const isContinuedBy = (before: Leading, { continues, term }: LeaderLease["Service"]): boolean =>
  before.lease.term >= (continues ?? term) && !Deferred.isDoneUnsafe(before.outranked)

/** Whether the leadership lasts, by the clock. */
const holds = (lease: LeaderLease["Service"] | undefined): Effect.Effect<boolean> =>
  lease === undefined ? Effect.succeed(false) : Effect.map(Effect.exit(lease.check), Exit.isSuccess)
