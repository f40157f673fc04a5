/**
 * Decides the next step that brings the slots to their intended owners. It uses only what the servers report now, never
 * earlier steps, so it is still correct after any process crashes.
 */
import { type ClusterView, findObstacle, type PrimaryView } from "./clusterView.ts"
import { cutJobs, type Hold, type Job, type JobLimits, routeOf, type SlotMove } from "./cutJobs.ts"

/** A move that will not be made, and why. */
export interface Dropped {
  readonly move: SlotMove
  readonly reason: string
  /**
   * `withdrawn`: it is no longer wanted; `outdated`: the cluster changed; `unfit`: the target cannot take the slot;
   * `stuck`: it needs an operator.
   */
  readonly kind: "withdrawn" | "outdated" | "unfit" | "stuck"
}

/** A job with the servers that it concerns now. */
export interface PlacedJob extends Job {
  readonly source: PrimaryView
  readonly target: PrimaryView
}

/** What to do. `left` are the moves that are still to be made, `dropped` those that never will. */
export interface Step {
  readonly left: ReadonlyArray<SlotMove>
  readonly dropped: ReadonlyArray<Dropped>
  /** Jobs to run now, at the same time; none when all is done or something stands in the way. */
  readonly jobs: ReadonlyArray<PlacedJob>
  /** Why nothing can move now. */
  readonly obstacle: Hold | undefined
}

/** The next step towards those of `moves` that are still wanted. */
export const nextStep = (
  view: ClusterView,
  moves: ReadonlyArray<SlotMove>,
  limits: JobLimits,
  isWanted: (move: SlotMove) => boolean = () => true
): Step => {
  const reason = findObstacle(view)
  if (reason !== undefined) return obstructedStep(view, moves, { kind: "unsettled", reason }, isWanted)
  const { dropped, left } = sortOut(view, moves, (move) =>
    isWanted(move) ? findFault(view, move, limits) : withdrawn(move)
  )
  // A route's slots go in their order, so that a run stays whole: its first slot decides.
  const routes = [...Map.groupBy(left, routeOf).values()].map((route) => {
    const first = route.reduce((lowest, move) => (move.slot < lowest.slot ? move : lowest))
    return { route, hold: limits.holdOf(first) }
  })
  const free = routes.flatMap(({ hold, route }) => (hold === undefined ? route : []))
  const leaders = new Map(view.primaries.map((node) => [node.shard, node]))
  const jobs = cutJobs(free, limits).flatMap((job) => {
    const source = leaders.get(job.from)
    const target = leaders.get(job.to)
    return source === undefined || target === undefined ? [] : [{ ...job, source, target }]
  })
  const holds = jobs.length > 0 ? [] : routes.flatMap(({ hold }) => hold ?? [])
  const [obstacle] = holds.toSorted((a, b) => worthWaiting.indexOf(a.kind) - worthWaiting.indexOf(b.kind))
  return { left, dropped, jobs, obstacle }
}

/** The step while no job may start. `view` is undefined when no server answers. */
export const obstructedStep = (
  view: ClusterView | undefined,
  moves: ReadonlyArray<SlotMove>,
  obstacle: Hold,
  isWanted: (move: SlotMove) => boolean
): Step => {
  const { dropped, left } = sortOut(view, moves, (move) => (isWanted(move) ? undefined : withdrawn(move)))
  return { left, dropped, jobs: [], obstacle: left.length === 0 ? undefined : obstacle }
}

/** Of the holds of several routes, the first kind in this list decides how long the run goes on. */
const worthWaiting: ReadonlyArray<Hold["kind"]> = ["unsettled", "busy", "backoff", "givenUp", "unfit"]

/** A source frees the memory of slots that left in the background, within about this time. */
const freeingMillis = 2000

/** For how many ms moves wait for an obstacle of this kind while nothing moves. */
export const giveUpAfter = (kind: Hold["kind"], retryTimeoutMillis: number): number =>
  kind === "givenUp" ? 0 : kind === "unfit" ? Math.min(freeingMillis, retryTimeoutMillis) : retryTimeoutMillis

/** Leaves out the moves that are done, and splits the rest. */
const sortOut = (
  view: ClusterView | undefined,
  moves: ReadonlyArray<SlotMove>,
  drop: (move: SlotMove) => Dropped | undefined
): Pick<Step, "dropped" | "left"> => {
  const due = moves.filter(({ slot, to }) => view?.owners[slot] !== to)
  const dropped = due.flatMap((move) => drop(move) ?? [])
  const gone = new Set(dropped.map(({ move }) => move))
  return { dropped, left: due.filter((move) => !gone.has(move)) }
}

const withdrawn = (move: SlotMove): Dropped => ({
  move,
  kind: "withdrawn",
  reason: "the move is no longer wanted: operators or the cluster changed something since the plan"
})

/** Why this move can never be made. Called while every shard has a primary and every slot an owner. */
const findFault = ({ owners, primaries }: ClusterView, move: SlotMove, limits: JobLimits): Dropped | undefined => {
  const { from, slot, to } = move
  if (owners[slot] !== from)
    return { move, kind: "outdated", reason: `the slot went to shard ${owners[slot]} in the meantime` }
  if (!primaries.some(({ shard }) => shard === to))
    return { move, kind: "outdated", reason: `the cluster has no shard ${to} any more` }
  if (limits.keysOf(slot) <= limits.slotKeysMax(from)) return undefined
  return { move, kind: "stuck", reason: explainHeavySlot(slot, limits.slotKeysMax(from)) }
}

/** Why a slot with too many keys stays, and the remedy. */
export const explainHeavySlot = (slot: number, keysMax: number): string =>
  `slot ${slot} has more than ${keysMax} keys, so clients would wait too long: raise rebalancer.pauseMax`
