/** The routes of `coterie rebalance` and the line in the status, for slots and for shards. */
import type { PlacementUnavailable } from "@coterie/rebalancer"
import { Duration, Effect } from "effect"

import { forwardTo } from "../../api/forward.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { listOf } from "../../api/listOf.ts"
import { EngineUnavailable } from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { serve } from "../../api/Routes.ts"
import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Status } from "../../runtime/status/Status.ts"
import { BalanceGroup } from "./api.ts"
import type { PlanRun } from "./balance/planRuns.ts"
import type { Balancer } from "./Balancer.ts"
import type { BalanceReport, BalanceRunReport, ExplainBalanceReport } from "./responses.ts"
import { rebalancerStatus } from "./status.ts"

export const serveBalance = Effect.fnUntraced(function* (balancer: Balancer) {
  const { runs, unit } = balancer
  const { election } = yield* AgentElection
  const node = (yield* CurrentConfig).node.id
  const answer = Effect.fnUntraced(function* <E>(report: Effect.Effect<object, E>, status = 200) {
    const leader = unit === "shard" ? election && (yield* election.leadership).leader : undefined
    return leader === undefined || leader === election?.self
      ? jsonAnswer(yield* report, status)
      : yield* forwardTo(leader)
  })
  const explanation = (explained: ReturnType<Balancer["explainNode"]>) =>
    Effect.zipWith(
      Effect.catchTag(explained, "PlacementUnavailable", unavailable),
      asOf,
      (found, at): ExplainBalanceReport => ({ schema: "explain-balance/v1", node, asOf: at, ...found })
    )
  const runReport = (run: PlanRun | undefined): BalanceRunReport => {
    const { etaMillis, ...shown } = run ?? { state: "none" as const, slots: 0, moved: 0, failures: [] }
    return { schema: "balance-run/v1", node, unit, ...shown, etaMs: etaMillis }
  }

  yield* serve(BalanceGroup, {
    balance: ({ query }) => {
      const assumptions = listOf(query.if)
      const planned = balancer.plan({ assumptions, allowsNoReplica: query.allowNoReplica === "true" })
      return answer(
        Effect.zipWith(
          Effect.catchTag(planned, "PlacementUnavailable", unavailable),
          asOf,
          (plan, at): BalanceReport => ({ schema: "balance/v1", node, asOf: at, unit, assumptions, ...plan })
        )
      )
    },
    explainSlot: ({ query }) => answer(explanation(balancer.explainShard(query.slot))),
    explainNode: ({ query }) => answer(explanation(balancer.explainNode(query.node))),
    balanceRun: () => answer(Effect.map(runs.current, runReport)),
    applyBalance: ({ payload }) => answer(Effect.map(balancer.apply(payload.plan), runReport), 202),
    stopBalance: () => answer(Effect.map(runs.stop, runReport))
  })
  yield* showBalance(balancer)
})

const unavailable = ({ message }: PlacementUnavailable) => Effect.fail(new EngineUnavailable({ detail: message }))

const showBalance = Effect.fnUntraced(function* ({ settings, unit, wanted }: Balancer) {
  const status = yield* Status
  yield* status.logAtStart({ rebalancer: (yield* settings).mode })
  yield* status.show(
    rebalancerStatus,
    Effect.zipWith(settings, wanted, ({ interval, mode }, count) => ({
      intervalMs: Duration.toMillis(interval),
      mode,
      wanted: count,
      unit
    }))
  )
})
