/**
 * Coordinates the shards of the whole cluster while this node leads.
 *
 * The core makes all decisions. This shell sends a decision only if the lease is still valid afterwards.
 */
import type { LeaderLease } from "@coterie/election"
import { runName } from "@coterie/election/internal/core/incarnations"
import { driveCore, leaseClock } from "@coterie/election/internal/driveCore"
import { Membership, type NodeId } from "@coterie/membership"
import { keepRunning, reportDefect } from "@coterie/membership/internal/keepRunning"
import { Clock, Deferred, Effect, Exit, Option, Random, Scope, Stream } from "effect"

import { Overrides } from "../../overrides/Overrides.ts"
import { makePlanner, Planner } from "../../Planner.ts"
import type { Plan } from "../../planner/core/model/plan.ts"
import type { ClusterSnapshot } from "../../planner/core/model/snapshot.ts"
import { planShards } from "../../planner/core/planShards.ts"
import type { Answer, Ask, EndedRuns, Renewal } from "../core/messages.ts"
import { countDropped } from "../model/shardMessages.ts"
import { coordinatorDeadlineMillis, mayResign, startCoordinator, stepCoordinator } from "./core/coordinator.ts"
import type { CoordinatorEffect, CoordinatorEvent, CoordinatorState, ShardTiming } from "./core/coordinatorState.ts"
import { haveAllLeasesEnded } from "./core/freeShards.ts"
import { recordText } from "./core/hostRecord.ts"
import { reportOwners } from "./ownerMetrics.ts"
import { takeTerms, type Term } from "./takeTerms.ts"

export interface ShardCoordinator {
  /** Answers a renewal; undefined while this node does not lead. */
  readonly renew: (from: NodeId, renewal: Renewal) => Effect.Effect<Answer | undefined>
  /** Takes a witness's report; false while this node does not lead. */
  readonly noteEnded: (ended: EndedRuns) => Effect.Effect<boolean>
  /**
   * Returns once this node can stop without leaving a shard to wait for the next coordinator. Returns immediately if
   * this node does not lead.
   */
  readonly mayStop: Effect.Effect<void>
  /** Reads what the coordinator knows, as of now; undefined while this node does not lead. */
  readonly read: <A>(select: (state: CoordinatorState, nowMillis: number) => A) => Effect.Effect<A | undefined>
}

/** A leadership of this node, and what the coordinator knows in it. */
interface Leadership {
  readonly lease: LeaderLease["Service"]
  readonly state: CoordinatorState
  readonly plan: PlanKind
  /** Stores the record of hosts, and then tells the core. It does not wait for that. */
  readonly record: (hosts: string | undefined) => Effect.Effect<unknown>
  /** Completes with the term of a host that still obeys a coordinator which the election has forgotten. */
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
  /** The latest leadership of this node. A leadership that continues it keeps its state. */
  let latest: Leadership | undefined
  let isLeading = false
  const reporting = yield* reportOwners(() => (isLeading ? latest?.state : undefined))

  const perform = (
    effect: CoordinatorEffect,
    { lease, outranked, plan, record, state }: Leadership
  ): Effect.Effect<unknown> => {
    switch (effect._tag) {
      case "Answer":
        // `renew` sends it.
        return Effect.void
      case "Ask":
        return Effect.when(requestRenewal(effect.to, effect.ask), isLeaseValid(lease))
      case "Plan":
        return plan(effect.space, effect.snapshot).pipe(
          // With 100,000 moves, receiving the plan and applying it each block the event loop for a long time.
          Effect.tap(Effect.yieldNow),
          Effect.flatMap((made) =>
            // A plan of an earlier leadership is no longer wanted.
            latest?.state === state ? driver.apply({ _tag: "Planned", space: effect.space, plan: made }) : Effect.void
          ),
          Effect.forkIn(scope)
        )
      case "Record":
        return record(effect.hosts)
      case "Outranked":
        return Deferred.succeed(outranked, effect.term)
      case "Probation":
        return Effect.logWarning(probationWarning, { name: effect.space, node: effect.node, shard: effect.shard })
      case "HeldBack": {
        const { isKnown, millis: pauseMillis, shards, space: name } = effect
        return isKnown
          ? Effect.logError(heldBackError, { name, shard: shards[0], pauseMillis })
          : Effect.logWarning(searchWarning, { name, shards: shards.slice(0, 100), pauseMillis })
      }
      case "Dropped":
        return countDropped(effect.reason)
    }
  }

  const driver = yield* driveCore<CoordinatorEvent, CoordinatorEffect>({
    nowMillis,
    // The last record of a term is made while its lease is still valid, so nothing may be granted after that.
    step: (event, nowMillis) =>
      latest === undefined || (event._tag === "Renewed" && !isLeading)
        ? []
        : reporting(stepCoordinator(latest.state, event, nowMillis)),
    deadlineMillis: () => (isLeading && latest ? coordinatorDeadlineMillis(latest.state) : Infinity),
    tick: { _tag: "Tick" },
    perform: (effect) => (latest === undefined ? Effect.void : perform(effect, latest))
  })

  const coordinate = Effect.fnUntraced(function* ({ lease, recordEnd, recordHosts, ...taken }: Term) {
    const known = latest !== undefined && isContinuedBy(latest, lease) ? latest.state : undefined
    const state = known ?? startCoordinator({ ...taken, id: yield* drawId, timing }, yield* nowMillis)
    const outranked = yield* Deferred.make<number>()
    const plan = yield* makeKindPlanner
    const writes = yield* Scope.fork(yield* Effect.scope)
    const record = (hosts: string | undefined) =>
      Effect.forkIn(Effect.andThen(recordHosts(hosts), driver.apply({ _tag: "Recorded" })), writes)
    latest = { lease, state, outranked, plan, record }
    if (known !== undefined) yield* driver.apply({ _tag: "TermRose", term: taken.term })
    isLeading = true
    yield* Effect.addFinalizer(
      Effect.fnUntraced(function* () {
        reporting(void (isLeading = false))
        const now = yield* nowMillis
        // An outranked coordinator knows that its record is incomplete.
        yield* Deferred.isDoneUnsafe(outranked)
          ? recordEnd({ hosts: undefined, haveAllEnded: false })
          : recordEnd({ hosts: recordText(state, now), haveAllEnded: haveAllLeasesEnded(state, now) })
      })
    )
    return yield* Effect.raceFirst(Deferred.await(outranked), watch(driver.apply))
  })
  yield* Effect.forkScoped(takeTerms(timing.leaseMillis, coordinate))

  return {
    renew: Effect.fnUntraced(function* (from, renewal) {
      // Take the lease before the decision, because a later leadership does not make the decision valid.
      const lease = latest?.lease
      if (!isLeading) return undefined
      const effects = yield* driver.apply({ _tag: "Renewed", from, renewal })
      const decided = effects.find(({ _tag }) => _tag === "Answer")
      return decided?._tag === "Answer" && (yield* isLeaseValid(lease)) ? decided.answer : undefined
    }),
    noteEnded: (ended) =>
      Effect.suspend(() =>
        isLeading ? Effect.as(driver.apply({ _tag: "Ended", ended }), true) : Effect.succeed(false)
      ),
    mayStop: driver.until(() => !isLeading || latest === undefined || mayResign(latest.state)),
    read: (select) => Effect.map(nowMillis, (now) => (isLeading && latest ? select(latest.state, now) : undefined))
  } satisfies ShardCoordinator
})

const probationWarning =
  "a shard that ran well before fails at its new owner, so it goes back. That process gets shards only on trial until one runs there; its log has the error"

const heldBackError =
  "the owners of a shard die soon after they get it, so it gets none for a while; its run or one of its keys may be the cause"

const searchWarning = "several shards keep losing their owners, so half of them start later, to show which is the cause"

const drawId = Effect.zipWith(Clock.currentTimeMillis, Random.next, runName)

/** Whether no other node has coordinated in between, so that the earlier state still holds. */
const isContinuedBy = (before: Leadership, { continues, term }: LeaderLease["Service"]): boolean =>
  before.lease.term >= (continues ?? term) && !Deferred.isDoneUnsafe(before.outranked)

const isLeaseValid = (lease: LeaderLease["Service"] | undefined): Effect.Effect<boolean> =>
  lease === undefined ? Effect.succeed(false) : Effect.map(Effect.exit(lease.check), Exit.isSuccess)

/**
 * The coordinator itself limits how many shards move at once, and a move takes only milliseconds. So a plan includes
 * all moves, and a shard needs no cooldown.
 */
const plannerSettings = { maxMoves: Number.POSITIVE_INFINITY, rest: 0 }

type PlanKind = (name: string, snapshot: ClusterSnapshot) => Effect.Effect<Plan>

/**
 * Plans with the `Planner` that the layer was given, or else with one planner for each kind, until the scope closes.
 * Such a planner remembers the loads of its kind, so that noise moves nothing.
 */
const makeKindPlanner = Effect.gen(function* () {
  const given = Option.getOrUndefined(yield* Effect.serviceOption(Planner))
  const scope = yield* Effect.scope
  const planners = new Map<string, Planner["Service"]>()
  const plannerOf = Effect.fnUntraced(function* (name: string) {
    const planner = given ?? planners.get(name) ?? (yield* Scope.provide(makePlanner(plannerSettings), scope))
    planners.set(name, planner)
    return planner
  })
  const plan: PlanKind = (name, snapshot) =>
    plannerOf(name).pipe(
      Effect.flatMap((planner) => planner.plan(snapshot)),
      Effect.catchCause((cause) =>
        Effect.as(reportDefect("shard_planner", cause), planShards(snapshot, plannerSettings))
      )
    )
  return plan
})

/**
 * Passes the members and the operators' decisions to `apply`, now and at each change, until it is interrupted. A
 * program without `Overrides` passes only the members.
 */
const watchCluster = Effect.gen(function* () {
  const membership = yield* Membership
  const decisions = yield* Effect.serviceOption(Overrides)

  return Effect.fnUntraced(function* (apply: (event: CoordinatorEvent) => Effect.Effect<unknown>) {
    const publishMembers = Effect.flatMap(membership.members, (members) =>
      apply({
        _tag: "Members",
        members: members.map(({ id, state }) => ({ node: id, isAlive: state === "alive" }))
      })
    )
    yield* membership.changes.pipe(
      Stream.runForEach(() => publishMembers),
      keepRunning("shards"),
      Effect.forkScoped({ startImmediately: true })
    )
    if (Option.isSome(decisions))
      yield* decisions.value.changes.pipe(
        Stream.runForEach(({ drained, paused, pins }) =>
          apply({ _tag: "Decided", decisions: { drained, pins, paused: paused !== null } })
        ),
        keepRunning("shards"),
        Effect.forkScoped({ startImmediately: true })
      )
    yield* publishMembers
    return yield* Effect.never
  })
})
