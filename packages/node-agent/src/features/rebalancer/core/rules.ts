/** The findings about the shards that a custom agent balances. */
import { rule } from "@coterie/election/rules"

import { describeStranded, type Stranded } from "./drainedShards.ts"

/** A move that the user's dispatcher did not carry out. */
interface FailedMove {
  readonly move: { readonly shard: number; readonly source: string; readonly target: string }
  readonly detail: string
}

/** What the agents' leader knows from its last plan and its last moves. */
export interface ShardFacts {
  readonly failure?: { readonly step: "read the placement" | "plan"; readonly detail: string } | undefined
  readonly stranded: ReadonlyArray<Stranded>
  readonly failedMoves: ReadonlyArray<FailedMove>
}

/** One sentence that names the first shard and its nodes, or none. */
export const describeFailures = ([first, ...others]: ReadonlyArray<FailedMove>): ReadonlyArray<string> => {
  if (first === undefined) return []
  const { shard, source, target } = first.move
  const more = others.length === 0 ? "" : `, and neither did ${others.length} more`
  return [`shard ${shard} did not move from ${source} to ${target}${more}: ${first.detail.slice(0, 300)}`]
}

const cannotPlan = rule({
  code: "shards.cannotPlan",
  level: "problem",
  page: {
    meaning: "The agents' leader has no plan for your shards, so no shard moves, even off a drained node.",
    seen: "Your `Placement` failed, threw or took more than 8 s, or the planner failed.",
    remedy: "Fix the error that the finding names. The leader tries again after `rebalancer.interval`."
  },
  detect: ({ failure }: ShardFacts) => (failure === undefined ? [] : [{ members: [], ...failure }]),
  summary: ({ detail, step }) => `the rebalancer cannot ${step}: ${detail}`
})

const stranded = rule({
  code: "shards.stranded",
  level: "problem",
  page: {
    meaning: "Shards must leave a node, but no other node can take them.",
    seen: "The last plan of the agents' leader lists them.",
    remedy: "Add a node, or undrain one."
  },
  detect: (facts: ShardFacts) => describeStranded(facts.stranded).map((text) => ({ members: [], text })),
  summary: ({ text }) => text
})

const moveFailed = rule({
  code: "shards.moveFailed",
  level: "problem",
  page: {
    meaning: "A planned move failed, and the shard is still on its old node.",
    seen: "Your `MigrationDispatcher` failed or threw. The finding ends when the shard has moved, or the plan no longer moves it.",
    remedy: "Fix the error that the finding names. With `rebalancer.mode: act`, the next sweep tries again."
  },
  detect: ({ failedMoves }: ShardFacts) =>
    describeFailures(failedMoves).map((text) => ({ members: [], text })),
  summary: ({ text }) => text
})

export const shardRules = [cannotPlan, stranded, moveFailed]
