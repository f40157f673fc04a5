/** Serves the routes of `coterie rebalance` for a user's shards. The elected agent answers, because only it moves shards. */
import {
  type DecidedPlan,
  explainNode,
  explainShard,
  type PlacementUnavailable,
  sayHotNode,
  whatIf
} from "@coterie/rebalancer"
import { Effect } from "effect"

import { forwardTo } from "../../api/forward.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { listOf } from "../../api/listOf.ts"
import { AssumptionUnreadable, EngineUnavailable, NotThere } from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { serve } from "../../api/Routes.ts"
import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { BalanceGroup } from "./api.ts"
import { makeExplainingPlanner } from "./balance/explainingPlanner.ts"
import { readEdits } from "./core/clusterEdit.ts"
import { copiesOn, describeStranded, isEmptying } from "./core/drainedShards.ts"
import { movesByWay } from "./core/movesByWay.ts"
import type { BalanceReport, BalanceRunReport, ExplainBalanceReport } from "./responses.ts"
import { type PlanRun, ShardBalance } from "./ShardBalance.ts"

/** Serves the routes of `api.ts`. */
export const serveBalance = Effect.gen(function* () {
  const { apply, plan, run, stop } = yield* ShardBalance
  const planned = Effect.mapError(plan, unavailable)
  yield* serve(BalanceGroup, {
    balance: ({ query }) => atLeader(balanceReport(listOf(query.if))),
    explainSlot: ({ query: { slot } }) =>
      atLeader(Effect.flatMap(planned, (made) => explanation(`shard ${slot}`, explainShard(made, slot)))),
    explainNode: ({ query: { node } }) =>
      atLeader(Effect.flatMap(planned, (made) => explanation(node, explainNode(made, node)))),
    balanceRun: () => atLeader(Effect.flatMap(run, runReport)),
    applyBalance: ({ payload }) => atLeader(Effect.flatMap(apply(payload.plan), runReport), 202),
    stopBalance: () => atLeader(Effect.flatMap(stop, runReport))
  })
})

const atLeader = Effect.fnUntraced(function* <E, R>(report: Effect.Effect<object, E, R>, status = 200) {
  const { election } = yield* AgentElection
  const leader = election && (yield* election.leadership).leader
  return leader === undefined || leader === election?.self
    ? jsonAnswer(yield* report, status)
    : yield* forwardTo(leader)
})

const unavailable = ({ message }: PlacementUnavailable) => new EngineUnavailable({ detail: message })

const balanceReport = Effect.fnUntraced(function* (assumptions: ReadonlyArray<string>) {
  const balance = yield* ShardBalance
  const { id, plan, snapshot } =
    assumptions.length === 0 ? yield* Effect.mapError(balance.plan, unavailable) : yield* planIf(assumptions)
  return {
    schema: "balance/v1",
    node: (yield* CurrentConfig).node.id,
    asOf: yield* asOf,
    unit: "shard",
    mode: (yield* balance.settings).mode,
    plan: id,
    assumptions,
    ...outcomeOf(plan),
    drains: snapshot.nodes
      .filter(({ condition }) => condition === "draining")
      .map((node) => ({ node: node.id, slots: copiesOn(snapshot, node.id) }))
      .filter(({ slots }) => slots > 0),
    // A pause does not hold back the moves that empty a node.
    obstacle: isEmptying(snapshot) ? undefined : yield* balance.pause,
    moves: movesByWay(plan.moves).map(({ from, shards, to }) => ({
      from,
      to,
      count: shards.length,
      slots: shards.join(", ")
    })),
    commands: []
  } satisfies BalanceReport
})

/** A planner of the user's own need not say what its plan achieves. */
const outcomeOf = (plan: DecidedPlan["plan"]): Pick<BalanceReport, "balance" | "hot" | "stranded"> =>
  "balance" in plan
    ? {
        balance: plan.balance.map(({ after, before, bound, dimension }) => ({
          load: dimension,
          before,
          after,
          bound
        })),
        hot: [...describeStranded(plan.stranded), ...plan.hot.map((node) => sayHotNode(node))],
        stranded: plan.stranded.length
      }
    : { balance: [], hot: [] }

/** A plan for the cluster that the assumptions describe. The planner's memory must not see that cluster. */
const planIf = Effect.fnUntraced(function* (assumptions: ReadonlyArray<string>) {
  const snapshot = yield* Effect.mapError((yield* ShardBalance).read, unavailable)
  const edit = readEdits(
    assumptions,
    snapshot.nodes.map(({ id }) => id)
  )
  if ("text" in edit) {
    const { expected, text } = edit
    const detail = `"${text}" cannot be read; expected ${expected}`
    return yield* new AssumptionUnreadable({ detail, text, part: text, at: 0, expected })
  }
  const assumed = whatIf(snapshot, edit)
  const planOnce = yield* makeExplainingPlanner()
  const plan = yield* Effect.mapError(planOnce(assumed), unavailable)
  return { id: plan.id, plan, snapshot: assumed }
}, Effect.scoped)

const explanation = Effect.fnUntraced(function* (
  subject: string,
  found: { readonly sentences: ReadonlyArray<string> } | undefined
) {
  if (found === undefined) return yield* new NotThere({ detail: `the placement does not list ${subject}` })
  return {
    schema: "explain-balance/v1",
    node: (yield* CurrentConfig).node.id,
    asOf: yield* asOf,
    subject,
    sentences: found.sentences
  } satisfies ExplainBalanceReport
})

const runReport = (run: PlanRun) =>
  Effect.map(
    CurrentConfig,
    ({ node }) =>
      ({ schema: "balance-run/v1", node: node.id, unit: "shard", ...run }) satisfies BalanceRunReport
  )
