/** What `coterie engine` and `coterie rebalance` would say about a Valkey Cluster, for `coterie check`. It only reads. */
import { fewOf, plural } from "@coterie/election/rules"
import { makeSteadyPlanner, Placement, planShards } from "@coterie/rebalancer"
import { Context, Duration, Effect } from "effect"

import { noteLines } from "../../cli/print/describeProblems.ts"
import type { Paint } from "../../cli/print/output.ts"
import type { CheckSection } from "../../engines/EngineSession.ts"
import { type ClusterSurvey, SlotMover, ValkeyCluster } from "../../engines/valkey/driver/valkey.ts"
import { clusterTable } from "../../engines/valkey/health/core/clusterTable.ts"
import type { ClusterServices, Inspected } from "../../engines/valkey/MeasureSlots.ts"
import { describeShards } from "../../engines/valkey/report/describeShards.ts"
import { shardReport } from "../../engines/valkey/report/shardReport.ts"
import { describeBalance } from "../rebalancer/cli/describeBalance.ts"
import type { BalanceReport } from "../rebalancer/responses.ts"
import { planReport } from "./balance/planReport.ts"
import { primaryNames, renameNodes, renamePlan } from "./balance/primaryNames.ts"
import { slotPlanning } from "./balance/slotPlans.ts"

type Plan = Pick<BalanceReport, "balance" | "hot" | "moves" | "notes" | "obstacle">

/** The servers of the survey, and a plan for the slots. */
export const measureSlots = Effect.fnUntraced(function* ({ connect, survey, ...limits }: Inspected) {
  const shards = survey === undefined ? [] : clusterTable(survey).map(shardReport)
  const { plan, unmeasured } =
    survey === undefined || limits.hasOutage
      ? unplanned("the cluster has an outage")
      : yield* connect.pipe(
          Effect.mapError(({ detail }) => ({ message: detail })),
          Effect.flatMap((parts) => measurePlan(parts, survey, limits.window)),
          Effect.catch(({ message }) => Effect.succeed(unplanned(message))),
          Effect.timeoutOrElse({
            duration: limits.timeout,
            orElse: () => Effect.succeed(unplanned("--timeout leaves no time"))
          })
        )
  return {
    fields: { shards, ...(plan && { plan }) },
    lines: (paint) => describeShards(shards, paint),
    gain: plan && gainOf(plan),
    details: (paint) => (plan === undefined ? [] : ["", ...planLines(plan, paint)]),
    unmeasured
  } satisfies CheckSection
})

const unplanned = (reason: string) => ({ plan: undefined, unmeasured: [`the load of the slots: ${reason}`] })

const measurePlan = Effect.fnUntraced(function* (
  parts: ClusterServices,
  { shards }: ClusterSurvey,
  window: Duration.Duration
) {
  const cluster = Context.get(parts, ValkeyCluster)
  const snapshot = yield* Context.get(parts, SlotMover).readPromptly ?? Context.get(parts, Placement).read
  const names = primaryNames(shards)
  // One short reading may show an imbalance, but it must not add moves between the old primaries to those for a new one.
  const isGrowing = snapshot.nodes.some(
    ({ condition }, node) => condition === "active" && !snapshot.shards.replicas.includes(node)
  )
  const plan = isGrowing ? makeSteadyPlanner(slotPlanning)(snapshot) : planShards(snapshot, slotPlanning)
  const planned = {
    snapshot: renameNodes(snapshot, names),
    plan: renamePlan(plan, names)
  }
  const keysOnly = yield* cluster.keysOnly
  const { unchecked, waits } = yield* Context.get(parts, SlotMover).readiness
  const notes = [...waits.filter(({ isEmpty }) => isEmpty).map(({ sentence }) => sentence), ...unchecked]
  return {
    plan: { ...planReport(planned), notes, obstacle: yield* cluster.obstacle },
    unmeasured: [
      keysOnly.length === 0
        ? `the load over more than ${Duration.toSeconds(window)} s; agents measure it continuously`
        : `processor time and traffic by slot, because cluster-slot-stats-enabled is off on ${fewOf(keysOnly)}; the plan balances keys and memory`
    ]
  }
})

const gainOf = ({ balance, moves }: Plan): string | undefined => {
  const [worst] = balance.toSorted((a, b) => b.before - b.after - (a.before - a.after))
  const slots = moves.reduce((sum, { count }) => sum + count, 0)
  return worst === undefined || slots === 0
    ? undefined
    : `moving ${plural(slots, "slot")} would take the busiest server from ${Math.round(100 * worst.before)} % of its fair share (${worst.load}) to ${Math.round(100 * worst.after)} %; --verbose shows the plan`
}

/**
 * A kind of load of which no node has much is 0 %, and the plan ignores it. Neither an obstacle nor a hot node is a
 * fault of the engine, so they are notes.
 */
const planLines = ({ balance, hot, notes = [], obstacle, ...plan }: Plan, paint: Paint): ReadonlyArray<string> => {
  const counted = balance.filter(({ before }) => before > 0)
  return [
    ...(counted.length === 0
      ? ["the cluster has too little load and data to need balancing"]
      : describeBalance({ ...plan, balance: counted, hot: [] }, paint)),
    ...noteLines(
      [
        ...(counted.length === 0 ? [] : hot),
        ...(obstacle === undefined ? [] : [`slots cannot move yet: ${obstacle}`]),
        ...notes
      ],
      paint
    )
  ]
}
