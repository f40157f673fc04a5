/** The findings about the shards that a custom agent balances. */
import { fewOf, rule } from "@coterie/election/rules"
import type { DecidedPlan, SkipReason, SweepAction } from "@coterie/rebalancer"
import { listUndone } from "@coterie/rebalancer/internal/core/backlog"

import { describeStranded } from "./drainedShards.ts"

/** A move that the user's dispatcher did not carry out. */
interface FailedMove {
  readonly move: { readonly shard: number; readonly source: string; readonly target: string }
  readonly detail: string
}

/** What the agents' leader knows from its last plan and its last moves. */
export interface ShardFacts {
  readonly failure?: { readonly step: "read the placement" | "plan" | "plan yet"; readonly detail: string } | undefined
  readonly last: DecidedPlan | undefined
  /** What has held back the last sweep, and how many sweeps in a row were held back. */
  readonly hold:
    | { readonly reason: Extract<SkipReason, { _tag: "backpressure" | "electing" }>; readonly sweeps: number }
    | undefined
  readonly failedMoves: ReadonlyArray<FailedMove>
  readonly runningMoves: ReadonlyArray<Pick<FailedMove, "move"> & { readonly ageMillis: number }>
}

/** The hold after one more sweep. */
export const holdIn = (action: SweepAction, before: ShardFacts["hold"]): ShardFacts["hold"] =>
  action._tag === "Skipped" && (action.reason._tag === "electing" || action.reason._tag === "backpressure")
    ? { reason: action.reason, sweeps: (before?.sweeps ?? 0) + 1 }
    : undefined

const explained = ({ last }: ShardFacts) => (last !== undefined && "balance" in last.plan ? last.plan : undefined)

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
    seen: "Your `Placement` failed, threw or took more than 8 s, the planner failed, or a new leader has not loaded the drains and pauses yet.",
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
  // During a backoff, `shards.moveFailed` names the cause.
  detect: (facts: ShardFacts) =>
    describeStranded(
      facts.last?.snapshot.backoff !== undefined && facts.failedMoves.length > 0
        ? []
        : (explained(facts)?.stranded ?? [])
    ).map((text) => ({ members: [], text })),
  summary: ({ text }) => text
})

const moveFailed = rule({
  code: "shards.moveFailed",
  level: "problem",
  page: {
    meaning: "A planned move failed, and the shard is still on its old node.",
    seen: "Your `MigrationDispatcher` failed or threw. The finding ends when the shard has moved, or the plan no longer moves it.",
    remedy:
      "Fix the error that the finding names. With `rebalancer.mode: act`, the leader tries again within 32 sweeps."
  },
  detect: ({ failedMoves }: ShardFacts) => describeFailures(failedMoves).map((text) => ({ members: [], text })),
  summary: ({ text }) => text
})

const electing = rule({
  code: "shards.waitForElection",
  level: "problem",
  page: {
    meaning: "A group has no leader. Until it has one, no shard moves, even off a dead or drained node.",
    seen: "The `ElectionGate` has held back two sweeps in a row.",
    remedy: "Repair the group that the finding names, or provide an `ElectionGate` that leaves it out."
  },
  detect: ({ hold }: ShardFacts) =>
    hold?.reason._tag === "electing" && hold.sweeps > 1
      ? [{ members: [], group: hold.reason.group, detail: hold.reason.detail }]
      : [],
  summary: ({ detail, group }) => `all moves are waiting for group ${group}: ${detail}`
})

const busy = rule({
  code: "shards.backpressure",
  level: "note",
  page: {
    meaning: "A node is busy, so shards move only to empty a node.",
    seen: "The node's CPU in the snapshot exceeds `rebalancer.backpressureCpu`, and the plan has moves.",
    remedy: "Wait for less load, or raise `rebalancer.backpressureCpu`."
  },
  detect: ({ hold }: ShardFacts) =>
    hold?.reason._tag === "backpressure" ? [{ members: [hold.reason.node], busy: hold.reason }] : [],
  summary: ({ busy: { cpu, node, threshold } }) =>
    `balancing is waiting: ${node} is at ${Math.round(100 * cpu)} % CPU, and rebalancer.backpressureCpu is ${Math.round(100 * threshold)} %`
})

const slowMinutes = 5

const moveSlow = rule({
  code: "shards.moveSlow",
  level: "note",
  page: {
    meaning: "A move has not ended. The planner counts it as done, and does not move that shard again.",
    seen: `Your \`MigrationDispatcher\` has not returned for ${slowMinutes} minutes.`,
    remedy: "If the move is stuck, make `dispatch` fail, for instance with a timeout."
  },
  detect: ({ runningMoves }: ShardFacts) => {
    const slow = runningMoves.filter(({ ageMillis }) => ageMillis >= slowMinutes * 60_000)
    return slow.length === 0 ? [] : [{ members: [], moves: slow.map(({ move }) => move) }]
  },
  summary: ({ moves }) =>
    `still moving after ${slowMinutes} minutes: ${fewOf(moves.map(({ shard, source, target }) => `shard ${shard} from ${source} to ${target}`))}`
})

const frozen = rule({
  code: "shards.loadUnreadable",
  level: "problem",
  page: {
    meaning: "A node neither gives nor takes shards, because its load is unknown.",
    seen: "The load of one of its shards is missing, negative or not a finite number.",
    remedy: "Make your `Placement` give each shard one number for each dimension."
  },
  detect: (facts: ShardFacts) => {
    const members = explained(facts)?.unreadable ?? []
    return members.length === 0 ? [] : [{ members }]
  },
  summary: ({ members }) => `no shard moves to or from ${fewOf(members)}: the load of a shard there is not a number`
})

const notAMove = rule({
  code: "shards.cannotAddOrDrop",
  level: "problem",
  page: {
    meaning:
      "A shard needs an owner, or has too few or too many replicas. The feature `rebalancer` only moves the replicas that exist.",
    seen: "The last snapshot needs a replica to be added or dropped.",
    remedy: "Add or drop the replica yourself. The feature `replicas` does it for groups of etcd and rqlite."
  },
  detect: ({ last }: ShardFacts) => {
    const adds = last?.plan.moves.filter(({ from }) => from === undefined) ?? []
    const named = (shard: number) => `shard ${last?.snapshot.shards.names?.[shard] ?? shard}`
    const changes = [
      ...adds.map(({ shard, to }) => `add ${named(shard)} on ${to}`),
      ...(last?.plan.drops ?? []).map(({ node, shard }) => `drop ${named(shard)} on ${node}`),
      ...(last === undefined ? [] : listUndone(last.snapshot))
    ]
    return changes.length === 0 ? [] : [{ members: [], changes }]
  },
  summary: ({ changes }) => `the rebalancer only moves replicas, so it cannot ${fewOf(changes)}`
})

export const shardRules = [cannotPlan, stranded, moveFailed, electing, busy, moveSlow, frozen, notAMove]
