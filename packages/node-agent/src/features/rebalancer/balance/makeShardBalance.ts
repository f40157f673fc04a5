/** Builds `ShardBalance`: the duty of the elected agent, plans for operators, and the runs that they start. */
import { askLeader } from "@coterie/election"
import { monotonicMillis, PeerCall } from "@coterie/membership"
import { type Decided, type ElectionGate, type Plan, PlacementUnavailable } from "@coterie/rebalancer"
import { Effect, SubscriptionRef } from "effect"

import { BalanceRefused } from "../../../api/problems.ts"
import { PeerNetwork } from "../../../runtime/cluster/PeerNetwork.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { RebalancerConfig } from "../config.ts"
import { BalanceProgress, type ShardBalance } from "../ShardBalance.ts"
import { balanceDuty, type DutyParts } from "./balanceDuty.ts"
import { makePlanRuns } from "./planRuns.ts"
import { watchedMoves } from "./watchedMoves.ts"
import { watchedPlanning } from "./watchedPlanning.ts"

/** An older plan is not carried out: the placement may have changed since. */
const planAgeMaxMillis = 30_000

const progressCall = PeerCall.make({ name: "rebalancer.progress", reply: BalanceProgress })

/** Starts the balance; it stops with the scope. */
export const makeShardBalance = Effect.fnUntraced(function* (first: RebalancerConfig["rebalancer"]) {
  const settings = yield* SubscriptionRef.make(first)
  const moves = yield* watchedMoves
  const planning = yield* watchedPlanning(moves.notePlan)
  const problems = () => [...planning.problems(), ...moves.problems()]
  const parts = { settings, planning, moves, problems }
  const { interrupt, ...byHand } = yield* makeManualBalance(parts)
  const services = yield* Effect.context<AgentElection | ElectionGate | Overrides>()
  yield* (yield* AgentElection).whileLeading(
    balanceDuty(parts).pipe(Effect.ensuring(interrupt), Effect.provideContext(services))
  )
  yield* onReload(({ rebalancer }: RebalancerConfig, changed) =>
    Effect.succeed(
      changed.some((key) => key.startsWith("rebalancer."))
        ? SubscriptionRef.set(settings, rebalancer)
        : Effect.void
    )
  )
  return {
    settings: SubscriptionRef.get(settings),
    read: planning.read,
    ...(yield* shareProgress(parts)),
    ...byHand
  } satisfies ShardBalance["Service"]
})

/** The other agents ask the leader, so that `status` and `drain --wait` say the same everywhere. */
const shareProgress = Effect.fnUntraced(function* ({ planning, problems, settings }: DutyParts) {
  const { calls } = yield* PeerNetwork
  const { election } = yield* AgentElection
  const here = () =>
    Effect.map(SubscriptionRef.get(settings), ({ mode }) => ({
      mode,
      wanted: planning.last()?.plan.moves.length,
      problems: problems()
    }))
  yield* progressCall.serve(calls, here)
  return {
    progress:
      election === undefined
        ? here()
        : Effect.orElseSucceed(askLeader(progressCall, { calls, election, here })(), () => undefined)
  }
})

interface ShownPlan {
  readonly id: string
  readonly plan: Plan
  /** The drains and the pause that it was made under. */
  readonly decided: Decided
  readonly atMillis: number
}

const makeManualBalance = Effect.fnUntraced(function* ({ moves, planning, settings }: DutyParts) {
  const overrides = yield* Overrides
  const { election } = yield* AgentElection
  const { interrupt, run, start, stop } = yield* makePlanRuns
  let shown: ShownPlan | undefined
  let plans = 0

  const pause = Effect.zipWith(SubscriptionRef.get(settings), overrides.current, ({ mode }, { paused }) =>
    mode === "act" && paused !== null
      ? "automatic moves are paused; coterie resume ends the pause"
      : undefined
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
    const decided = yield* overrides.current
    const snapshot = yield* planning.placement.read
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
    if (!moves.idle.isOpen() || (yield* run).state === "running")
      return yield* new BalanceRefused({
        detail: "shards are moving already; try again when they have arrived"
      })
    if (wanted?.id !== id || nowMillis - wanted.atMillis > planAgeMaxMillis)
      return yield* new BalanceRefused({ detail: "that plan is out of date; review the new plan" })
    shown = undefined
    const detail = yield* refusal(wanted.decided)
    if (detail !== undefined) return yield* new BalanceRefused({ detail })
    return yield* start(wanted.plan.moves, moves.dispatcher(refusal(wanted.decided)))
  })
  return { plan, pause, apply, run, stop, interrupt }
})
