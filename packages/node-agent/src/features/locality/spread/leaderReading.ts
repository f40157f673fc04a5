/** What the planner of leaders needs to know, taken from what all agents see of the engine. */
import type { LeaderReading } from "@coterie/rebalancer"

import { votersOf } from "../../../engines/core/survival.ts"
import type { ClusterView } from "../../../engines/EngineHealth.ts"

/** The log position of each group's leader at the last reading. */
export type LogEnds = ReadonlyMap<string, { readonly applied: number; readonly atMillis: number }>

/** What operators decided: agents that are drained, and where they keep groups. */
interface Decided {
  readonly drained: ReadonlySet<string>
  readonly kept: ReadonlyMap<string, string>
}

/**
 * The groups with their leaders, writes per second since `before`, and what a write costs by node. A replica that does
 * not answer, or has no agent beside it, keeps what it leads and gets nothing.
 */
export const leaderReading = (
  { groups, observations }: ClusterView,
  { before, drained, kept, resting }: { readonly before: LogEnds; readonly resting?: ReadonlySet<string> } & Decided
): { readonly reading: LeaderReading; readonly ends: LogEnds } => {
  const ends = logEnds(observations)
  const conditions = new Map<string, LeaderReading["nodes"][number]["condition"]>()
  for (const { agents, member: id, state } of groups.flatMap(({ copies }) => copies)) {
    const isDrained = [id, ...agents].some((name) => drained.has(name))
    const isWatched = state === "current" && agents.length > 0
    conditions.set(id, isDrained ? "draining" : isWatched ? "active" : "suspect")
  }
  return {
    ends,
    reading: {
      nodes: [...conditions].map(([id, condition]) => ({ id, condition })),
      groups: groups.map(({ copies, leader, name: group }) => {
        const voters = votersOf({ copies })
        const place = kept.get(group)
        const costs = voters.flatMap(({ costMillis, member }) =>
          costMillis === undefined ? [] : [[member, costMillis] as const]
        )
        return {
          id: group,
          leader,
          voters: voters.map(({ member }) => member),
          writes: writesPerSecond(before.get(group), ends.get(group)),
          ...(resting !== undefined && { isResting: resting.has(group) }),
          // A group that operators keep somewhere has no other place.
          writeMillis: place === undefined ? Object.fromEntries(costs) : { [place]: 0 }
        }
      })
    }
  }
}

const logEnds = (observations: ClusterView["observations"]): LogEnds =>
  new Map(
    observations.flatMap(({ groups, seenAtMillis }) =>
      groups.flatMap(({ applied, group, leader, self, trouble }) =>
        applied === undefined || self !== leader || trouble !== undefined
          ? []
          : [[group, { applied, atMillis: seenAtMillis }] as const]
      )
    )
  )

type LogEnd = ReturnType<LogEnds["get"]>

/** 0 where the engine does not say how much was written. */
const writesPerSecond = (before: LogEnd, now: LogEnd): number =>
  before === undefined || now === undefined || now.atMillis <= before.atMillis
    ? 0
    : Math.max(0, (1000 * (now.applied - before.applied)) / (now.atMillis - before.atMillis))
