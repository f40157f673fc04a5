/** Builds `ShardBalance`: the loop of the agents' leader, plans for operators, and the runs that they start. */
import { Finding } from "@coterie/election"
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { applyRules } from "@coterie/election/rules"
import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import {
  type Decided,
  type ElectionGate,
  type MigrationDispatcher,
  type Plan,
  PlacementUnavailable,
  shouldKick
} from "@coterie/rebalancer"
import { Effect, Ref, Schema, Stream, SubscriptionRef } from "effect"

import { BalanceRefused } from "../../../api/problems.ts"
import { UnreadList } from "../../../peers/UnreadList.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { shareFromLeader } from "../../../runtime/election/shareFromLeader.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { balanceLoop } from "../balance/balanceLoop.ts"
import { makePlanRuns } from "../balance/planRuns.ts"
import type { RebalancerConfig } from "../config.ts"
import { plannedMoves, wavesOf } from "../core/planMoves.ts"
import { describeFailures, type ShardFacts, shardRules } from "../core/rules.ts"
import { FencedDispatcher, withDispatcher } from "./FencedDispatcher.ts"
import { moveShards, type ShardParts } from "./moveShards.ts"
import type { BalanceProgress, ShardBalance } from "./ShardBalance.ts"
import { dispatchWave, watchedMoves } from "./watchedMoves.ts"
import { watchedPlanning } from "./watchedPlanning.ts"

/** An older plan is not carried out: the placement may have changed since. */
const planAgeMaxMillis = 30_000

const progressCall = PeerCall.make({
  name: "rebalancer.progress",
  reply: Schema.Struct({
    mode: Schema.Literals(["advise", "act"]),
    wanted: Schema.optional(Schema.Natural),
    problems: UnreadList,
    findings: Schema.Array(Finding)
  })
})

/** Starts the balance; it stops with the scope. */
export const makeShardBalance = Effect.fnUntraced(function* (first: RebalancerConfig["rebalancer"]) {
  const settings = yield* SubscriptionRef.make(first)
  const moves = yield* watchedMoves
  const planning = yield* watchedPlanning(moves.notePlan)
  const hold = yield* Ref.make<ShardFacts["hold"]>(undefined)
  const findings = Effect.zipWith(moves.facts, Ref.get(hold), (ofMoves, held) =>
    applyRules(shardRules, { ...planning.facts(), ...ofMoves, hold: held })
  )
  const parts = { settings, planning, moves, hold, findings }
  let ofTerm: MigrationDispatcher["Service"] | undefined
  const byHand = yield* makeManualBalance(parts, () => ofTerm)
  const services = yield* Effect.context<AgentElection | ElectionGate | Membership | Overrides>()
  const { changes } = yield* Membership
  const lead = (dispatcher: MigrationDispatcher["Service"]) =>
    balanceLoop(settings, {
      advise: Effect.flatMap(planning.placement.read, planning.planner.plan),
      outdated: changes.pipe(
        Stream.filter(({ member, previous }) => shouldKick(previous, member.state)),
        Stream.concat(Stream.never),
        Stream.runHead,
        // Members often change together.
        Effect.andThen(Effect.sleep("1 second"))
      ),
      act: (_, reloaded) => moveShards(parts, dispatcher, reloaded)
    }).pipe(Effect.provideContext(services))
  yield* onAnyLeader(
    (yield* AgentElection).whileLeading(
      withDispatcher(yield* FencedDispatcher, (dispatcher) =>
        Effect.acquireUseRelease(
          Effect.sync(() => (ofTerm = dispatcher)),
          lead,
          () =>
            Effect.andThen(
              Effect.sync(() => (ofTerm = undefined)),
              byHand.runs.interrupt
            )
        )
      )
    )
  )
  yield* onReload(({ rebalancer }: RebalancerConfig, changed) =>
    Effect.succeed(
      changed.some((key) => key.startsWith("rebalancer.")) ? SubscriptionRef.set(settings, rebalancer) : Effect.void
    )
  )
  return {
    settings: SubscriptionRef.get(settings),
    read: planning.read,
    progress: yield* shareProgress(parts),
    ...byHand
  } satisfies ShardBalance["Service"]
})

/** The other agents ask the leader, so that `status` and `drain --wait` say the same everywhere. */
const shareProgress = Effect.fnUntraced(function* ({ findings, planning, settings }: ShardParts) {
  const ofLeader = yield* shareFromLeader(progressCall, () =>
    Effect.zipWith(SubscriptionRef.get(settings), findings, ({ mode }, found) => ({
      mode,
      wanted: planning.last()?.plan.moves.length,
      problems: [],
      findings: found
    }))
  )
  return Effect.suspend((): Effect.Effect<BalanceProgress | undefined> => ofLeader())
})

interface ShownPlan {
  readonly id: string
  readonly plan: Plan
  /** The drains and the pause that it was made under. */
  readonly decided: Decided
  readonly atMillis: number
}

/** `ofTerm` returns the dispatcher while this agent leads. */
const makeManualBalance = Effect.fnUntraced(function* (
  { moves, planning, settings }: ShardParts,
  ofTerm: () => MigrationDispatcher["Service"] | undefined
) {
  const overrides = yield* Overrides
  const { election } = yield* AgentElection
  const runs = yield* makePlanRuns(describeFailures)
  let shown: ShownPlan | undefined
  let plans = 0

  const pause = Effect.zipWith(SubscriptionRef.get(settings), overrides.current, ({ mode }, { paused }) =>
    mode === "act" && paused !== null ? "automatic moves are paused; coterie resume ends the pause" : undefined
  )
  const refusal = Effect.fnUntraced(function* (planned: Decided) {
    if ((yield* SubscriptionRef.get(settings)).mode === "act")
      return (yield* pause) ?? "rebalancer.mode is act, so the agents move the shards themselves"
    if (!(yield* election?.isLeader ?? Effect.succeed(true))) return "this agent no longer leads; try again"
    const { drained, paused } = yield* overrides.current
    const isNewPause = paused !== null && planned.paused === null
    return isNewPause || drained.join("\n") !== planned.drained.join("\n")
      ? "operators changed a drain or paused the moves after this plan was made; plan again"
      : undefined
  })
  const plan = Effect.gen(function* () {
    const decided = yield* overrides.latest()
    // `apply` only moves replicas, so no move may need the room that a drop would make.
    const snapshot = { ...(yield* planning.placement.read), without: ["adds", "drops"] as const }
    const made = yield* Effect.mapError(
      planning.planner.plan(snapshot),
      ({ message }) => new PlacementUnavailable({ detail: message })
    )
    const id = "id" in made ? String(made.id) : String(++plans)
    // A reading taken while shards move is out of date once they have arrived.
    shown = moves.idle.isOpen() ? { id, plan: made, decided, atMillis: yield* monotonicMillis } : undefined
    return { id, snapshot, plan: made }
  })
  const apply = Effect.fnUntraced(function* (id: string) {
    const nowMillis = yield* monotonicMillis
    const wanted = shown
    if (!moves.idle.isOpen() || (yield* runs.current)?.state === "running")
      return yield* new BalanceRefused({
        detail: "shards are moving already; try again when they have arrived"
      })
    if (wanted?.id !== id || nowMillis - wanted.atMillis > planAgeMaxMillis)
      return yield* new BalanceRefused({ detail: "that plan is out of date; review the new plan" })
    shown = undefined
    const detail = yield* refusal(wanted.decided)
    if (detail !== undefined) return yield* new BalanceRefused({ detail })
    const dispatcher = ofTerm()
    if (dispatcher === undefined)
      return yield* new BalanceRefused({ detail: "the dispatcher is still starting; try again" })
    const waves = wavesOf(wanted.plan.moves).map((wave) => plannedMoves(wave))
    return yield* runs.start(waves, dispatchWave(moves.dispatcher(dispatcher, refusal(wanted.decided))))
  })
  return { plan, pause, apply, runs }
})
