/** The `LeaderLocality` service: the placement core, the log of its decisions, and queries about them. */
import { ConsensusGroups, type GroupStatus } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { checkOptions, refuseUnknown } from "@coterie/membership/internal/options"
import { Duration, Effect, Option } from "effect"

import { type AdjustableOption, LocalityOptions, type LocalityOptionsInput } from "../LocalityOptions.ts"
import { callEngine } from "./callEngine.ts"
import { adjustableOptions } from "./core/adjustableOptions.ts"
import type { PlacementState } from "./core/placementState.ts"
import type { PlanNode } from "./core/policy/assumptions.ts"
import { policies } from "./core/policy/policies.ts"
import { presumedScores } from "./core/schedule/evaluations.ts"
import { makeDecisionLog } from "./DecisionLog.ts"
import { NotDecided } from "./GroupExplanation.ts"
import { explain, plan } from "./inspect.ts"
import type { LocalityStance } from "./LocalityStance.ts"
import { placementLimits } from "./matrixLimits.ts"
import type { Inputs } from "./placementAnswers.ts"
import type { PlacementDecision } from "./PlacementDecision.ts"
import { makePlacementNode } from "./placementNode.ts"

/** Starts the agent in the scope of the caller and returns what readers see of it. */
export const makeReconciler = Effect.fnUntraced(function* (first: LocalityOptions, inputs: Inputs) {
  let options = first
  const groups = yield* ConsensusGroups
  const log = yield* makeDecisionLog(options.history)
  const { evaluateNow, state, apply, reschedule } = yield* makePlacementNode(options, log, inputs)
  return {
    get options() {
      return options
    },
    reconfigure: Effect.fnUntraced(function* (changes: Pick<LocalityOptionsInput, AdjustableOption>) {
      yield* refuseUnknown("reconfigure", adjustableOptions, changes)
      options = yield* checkOptions("LeaderLocality", LocalityOptions, { ...options, ...changes })
      yield* apply({ _tag: "Configured", limits: placementLimits(options) })
      yield* reschedule
    }),
    decisions: log.stream,
    recent: log.recent,
    latest: log.latest,
    rows: Effect.map(log.latest, rowsOf),
    matrix: Effect.map(state, ({ matrix }) => matrix),
    views: Effect.map(state, viewsOf),
    scores: (status: GroupStatus) =>
      Effect.zipWith(state, monotonicMillis, (now, nowMillis) => presumedScores(now, status, nowMillis)),
    explain: Effect.fn("LeaderLocality.explain")(function* (group: string) {
      const decision = log.latestOf(group)
      if (decision === undefined)
        return yield* notDecided(group, yield* log.latest, yield* state, yield* monotonicMillis)
      // Leadership may have moved since: the answer names who leads now.
      const status = yield* Effect.option(
        callEngine("status", statusTimeout, () =>
          Effect.tap(groups.status(group), (now) => apply({ _tag: "Seen", status: now }))
        )
      )
      const seen = { nowMillis: yield* monotonicMillis, status: Option.getOrUndefined(status) }
      return explain(yield* state, decision, seen)
    }),
    plan: (assumptions: ReadonlyArray<string>, nodes: ReadonlyArray<PlanNode> = []) =>
      Effect.flatMap(state, (now) => plan(now, assumptions, nodes)).pipe(Effect.withSpan("LeaderLocality.plan")),
    evaluateNow,
    setStance: (stance: LocalityStance) => apply({ _tag: "StanceSet", stance }),
    wantLeaders: (wanted: ReadonlyMap<string, string>, maxDetour: Duration.Input, pinned?: ReadonlySet<string>) =>
      apply({ _tag: "Assigned", wanted, maxDetourMillis: Duration.toMillis(maxDetour), kept: pinned }),
    forgetAttempts: (group: string) => apply({ _tag: "AttemptsCleared", group })
  }
})

/** An explanation does not wait longer than this for a hung engine. */
const statusTimeout = Duration.seconds(2)

const rowsOf = (latest: ReadonlyMap<string, PlacementDecision>): ReadonlyMap<string, ReadonlyMap<string, number>> =>
  new Map([...latest].map(([group, { row }]) => [group, new Map(Object.entries(row))]))

/** Under `nearestPeer` there are no views: it measures too little for what-if questions. */
const viewsOf = ({ groups, limits }: PlacementState) =>
  new Map(
    [...groups].flatMap(([group, { view }]) =>
      view === undefined || policies[limits.policy].weigh === undefined ? [] : [[group, view] as const]
    )
  )

/** Names that an error lists at most. */
const knownShown = 20

const notDecided = (
  group: string,
  latest: ReadonlyMap<string, PlacementDecision>,
  { listAgainMillis, listError }: PlacementState,
  nowMillis: number
): NotDecided =>
  new NotDecided({
    group,
    known: [...latest.keys()].toSorted().slice(0, knownShown),
    ...(Number.isFinite(listAgainMillis) ? { remainingMillis: Math.max(0, listAgainMillis - nowMillis) } : {}),
    ...(listError === undefined ? {} : { detail: listError })
  })
