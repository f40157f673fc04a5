/** Joins what several shards, or several processes, say about the entities of one kind. */
import type { EntityStanding, KindEntityList } from "./entityReports.ts"

export const emptyEntityList = (name: string): KindEntityList => ({
  name,
  open: 0,
  stuck: 0,
  failing: 0,
  troubled: [],
  busiest: []
})

export const mergeEntityLists = (one: KindEntityList, other: KindEntityList, limit: number): KindEntityList => ({
  name: one.name,
  open: one.open + other.open,
  stuck: one.stuck + other.stuck,
  failing: one.failing + other.failing,
  troubled: [...one.troubled, ...other.troubled].toSorted(byProblem).slice(0, limit),
  busiest: [...one.busiest, ...other.busiest].toSorted(byLoad).slice(0, limit)
})

const rankOf = ({ problem }: EntityStanding): number =>
  problem?.kind === "stuck" ? 0 : problem?.activity === "call" ? 2 : 1

/** Then by key, so that a finding names the same keys for as long as it lasts. */
const byProblem = (one: EntityStanding, other: EntityStanding): number =>
  rankOf(one) - rankOf(other) || (one.key < other.key ? -1 : 1)

const byLoad = (one: EntityStanding, other: EntityStanding): number =>
  other.waiting - one.waiting || other.recentCalls - one.recentCalls
