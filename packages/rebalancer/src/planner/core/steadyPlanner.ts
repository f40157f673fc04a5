/**
 * This planner remembers earlier rounds. It averages their loads, so that noise causes no moves, and leaves recently
 * moved shards alone.
 */
import { totalDeviation } from "./balance/trigger.ts"
import { findHotNodes } from "./explain/hotNodes.ts"
import { findMoved, type Owners, renumberOwners } from "./loads/arrivals.ts"
import { beginHistory, believeLoads, catchingUpIn, type LoadHistories, renumberHistory } from "./loads/believedLoads.ts"
import { hasSameObstacles, isMuchWorse, type Stuck, stuckIn } from "./loads/stuck.ts"
import { lowerBounds } from "./model/bounds.ts"
import { type Layout, makeLayout } from "./model/layout.ts"
import type { ExplainedPlan, HotNode } from "./model/plan.ts"
import { type PlannerSettings, withDefaults } from "./model/settings.ts"
import type { ClusterSnapshot } from "./model/snapshot.ts"
import { planLayout } from "./planShards.ts"
import { newNodes } from "./runs/growByRuns.ts"

/**
 * A balance may rest on few readings, and these flatter it: shards that read too high were the first to move. For so
 * many rounds afterwards, as long as averages take to settle, what it left is corrected on less evidence; then only a
 * real change starts the next one.
 */
const roundsToFinish = 48

/** The part of the usual doubt that counts in these rounds: one standard error. */
const cautionToFinish = 0.3

/** What a planner keeps from one round to the next. It is plain data, so it can be sent to a thread. */
export interface Memory extends LoadHistories {
  /** Where the copies were in the last round. */
  owners: Owners
  /** Leader of each shard in the last round, as an index into `ids`. Only programs that call `planRound` read these two. */
  leaders: Int32Array
  ids: ReadonlyArray<string>
  /** What is remembered about a shard id holds only while the id means the same shard. */
  readonly names: ReadonlyArray<string> | undefined
  /** Shards whose leader or one of whose copies has moved lately, with the round of that move. */
  readonly arrivals: Map<number, number>
  lastArrival: number
  round: number
  lastBalance: number
  /** Whether the last plan had more than one wave or was cut short: the next one goes on without new evidence. */
  isUnfinished: boolean
  /** The cluster in which the last search for a better balance was in vain; undefined when it was not. */
  stuck: Stuck | undefined
}

/**
 * Plans from each snapshot in turn and from what it remembers of the ones before; it starts again if the number of
 * dimensions or of unnamed shards changes.
 */
export const makeSteadyPlanner = (
  changes: Partial<PlannerSettings> = {}
): ((snapshot: ClusterSnapshot) => ExplainedPlan) => {
  const settings = withDefaults(changes)
  let memory: Memory | undefined
  return (snapshot) => {
    if (snapshot.isTentative === true) return planRound(snapshot, settings, structuredClone(memory)).plan
    const round = planRound(snapshot, settings, memory)
    memory = round.memory
    return round.plan
  }
}

/** A plan, and the memory for the next round. */
export interface Round {
  readonly plan: ExplainedPlan
  readonly memory: Memory
  /** Whether the search used all of its `effort`. */
  readonly isExhausted: boolean
}

/** One round of the steady planner. It changes `before`. */
export const planRound = (snapshot: ClusterSnapshot, settings: PlannerSettings, before: Memory | undefined): Round => {
  const ids = snapshot.nodes.map(({ id }) => id)
  const reading = makeLayout(snapshot)
  const memory = (before && carryOver(before, snapshot)) ?? beginMemory(reading, ids, snapshot.shards.names)
  memory.round += 1
  const moved = noteArrivals(memory, snapshot, ownersIn(reading, ids), settings.rest)
  const arrived = [...memory.arrivals.keys()]
  const { doubt, shards } = believeLoads(memory, snapshot, reading, [...moved, ...arrived])
  const layout = makeLayout({ ...snapshot, resting: [...(snapshot.resting ?? []), ...arrived], shards })
  // Runs for a new node rest on no reading of a rate. So they leave nothing to finish, and any other move needs the full evidence.
  const takers = snapshot.prefersRuns === true ? newNodes(layout, settings).map((node) => ids[node]) : []
  const caution = takers.length > 0 ? 1 : cautionOf(memory)
  const standing = stuckIn(snapshot, totalDeviation(layout, settings))
  if (memory.stuck && !hasSameObstacles(memory.stuck, standing)) memory.stuck = undefined
  let isExhausted = false
  const plan = planLayout(
    {
      snapshot,
      layout,
      bounds: lowerBounds(layout),
      doubt: doubt.map((part) => part * caution),
      isStuck: isStillStuck(memory, standing),
      onExhausted: () => (isExhausted = true)
    },
    memory.isUnfinished ? { ...settings, start: settings.settle } : settings
  )
  remember(memory, plan, { standing, takers })
  if (isInFlux(snapshot, plan)) memory.stuck = undefined
  // A balance that goes on also looks at nodes that are not hot enough to start one, or to speak of.
  const hot = plan.hot.filter(({ ratio }) => ratio > 1 + settings.start)
  const named = nameHotShards(hot, { layout, snapshot, hotFrom: 1 + settings.start })
  return {
    plan: { ...plan, ...catchingUpIn(memory), hot: named.map((node) => doubtSpike(node, snapshot, layout)) },
    memory,
    isExhausted
  }
}

/**
 * Notes whether the plan balances, is unfinished, or searched in vain. `takers` are the new nodes that get runs of
 * shards.
 */
const remember = (
  memory: Memory,
  plan: ExplainedPlan,
  { standing, takers }: { readonly standing: Stuck; readonly takers: ReadonlyArray<string | undefined> }
): void => {
  const isBalancing = plan.moves.some(({ cause }) => cause === "balance")
  if (plan.moves.some(({ cause, to }) => cause === "balance" && !takers.includes(to))) memory.lastBalance = memory.round
  // A plan that continues another has other thresholds, so its search says nothing about the next one.
  const wasContinued = memory.isUnfinished
  memory.isUnfinished = plan.moves.some(({ wave }) => wave > 0 || plan.remaining > 0)
  // Shards that rest now may move soon: a search without them says little.
  const isWaiting = memory.arrivals.size > 0 && plan.hot.some(({ reason }) => reason._tag === "shardsRest")
  const isInVain = !isBalancing && !isWaiting && plan.hot.some(({ reason }) => reason._tag !== "uncertain")
  memory.stuck = isInVain && !wasContinued ? (memory.stuck ?? standing) : undefined
}

/** A search says little about later ones while copies are on the move, or may not move. */
const isInFlux = ({ pending = [], without = [] }: ClusterSnapshot, { drops = [], moves }: ExplainedPlan): boolean =>
  pending.length + drops.length + moves.length > 0 || without.includes("balancing")

/**
 * A node is not hot by chance when one of its shards alone is too much for any node: more readings change nothing about
 * that.
 */
const nameHotShards = (
  hot: ExplainedPlan["hot"],
  { hotFrom, layout, snapshot }: { layout: Layout; snapshot: ClusterSnapshot; hotFrom: number }
): ExplainedPlan["hot"] => {
  if (!hot.some(({ reason }) => reason._tag === "uncertain")) return hot
  const { dimensions, nodes } = snapshot
  const ids = nodes.map(({ id }) => id)
  const sure = new Map(
    findHotNodes(layout, layout.load, {
      ids,
      dimensions,
      names: snapshot.shards.names,
      hotFrom,
      isCut: false,
      isUncertain: false
    })
      .filter(({ reason }) => reason._tag === "oneShard" && reason.share > hotFrom)
      .map((found) => [found.node, found])
  )
  return hot.map((found) => sure.get(found.node) ?? found)
}

/**
 * One slow command stays in a shard's average for many rounds. The shard is blamed only while the latest reading shows
 * its load too.
 */
const doubtSpike = (hot: HotNode, { dimensions, nodes, shards }: ClusterSnapshot, averaged: Layout): HotNode => {
  if (hot.reason._tag !== "oneShard") return hot
  const index = hot.reason.shard * dimensions.length + dimensions.indexOf(hot.dimension)
  const leads = nodes[averaged.home[hot.reason.shard * averaged.copies]!]?.id === hot.node
  const [latest, average] = leads ? [shards.load, averaged.lead] : [shards.followerLoad ?? shards.load, averaged.follow]
  return latest[index]! < average[index]! / 2 ? { ...hot, reason: { _tag: "uncertain" } } : hot
}

/** The part of the usual doubt that counts. */
const cautionOf = ({ isUnfinished, lastBalance, round }: Memory): number =>
  isUnfinished ? 0 : round - lastBalance < roundsToFinish ? cautionToFinish : 1

/** Whether no owner has changed since a search was in vain, and the cluster is not much worse. */
const isStillStuck = ({ lastArrival, round, stuck }: Memory, now: Stuck): boolean =>
  stuck !== undefined && !isMuchWorse(stuck, now) && lastArrival !== round

/** The memory by this snapshot's shard ids. Undefined if the shards cannot be recognized. */
const carryOver = (memory: Memory, { dimensions, shards: { count, names } }: ClusterSnapshot): Memory | undefined => {
  const { arrivals, followers, owners, steadiness } = memory
  if (steadiness.observed.length !== dimensions.length) return undefined
  if (steadiness.readings.length === count && (names?.every((name, shard) => name === memory.names?.[shard]) ?? true))
    return memory
  if (names === undefined || memory.names === undefined) return undefined
  const ids = new Map(memory.names.map((name, shard) => [name, shard]))
  const oldIds = names.map((name) => ids.get(name) ?? -1)
  return {
    ...memory,
    names,
    steadiness: renumberHistory(steadiness, oldIds),
    followers: followers && renumberHistory(followers, oldIds),
    owners: renumberOwners(owners, oldIds),
    arrivals: new Map(oldIds.flatMap((old, shard) => (arrivals.has(old) ? [[shard, arrivals.get(old)!]] : []))),
    stuck: undefined
  }
}

const beginMemory = (layout: Layout, ids: ReadonlyArray<string>, names: Memory["names"]): Memory => ({
  steadiness: beginHistory(layout),
  owners: ownersIn(layout, ids),
  leaders: leadersOf(layout),
  ids,
  names,
  arrivals: new Map(),
  lastArrival: 0,
  round: 0,
  lastBalance: Number.NEGATIVE_INFINITY,
  isUnfinished: false,
  stuck: undefined
})

const leadersOf = ({ copies, home }: Pick<Layout, "copies" | "home">): Int32Array =>
  copies === 1 ? home : home.filter((_, row) => row % copies === 0)

const ownersIn = ({ copies, home }: Layout, ids: ReadonlyArray<string>): Owners => ({ copies, home, ids })

/** Notes the shards that have moved since the last round, and forgets those that have rested. Returns the former. */
const noteArrivals = (
  memory: Memory,
  { pending = [] }: ClusterSnapshot,
  owners: Owners,
  rest: number
): ReadonlyArray<number> => {
  // A shard's rest begins when its move ends, however long that takes.
  const moved = [...findMoved(memory.owners, owners), ...pending.map((move) => move.shard)]
  for (const shard of moved) {
    memory.arrivals.set(shard, memory.round)
    memory.lastArrival = memory.round
  }
  for (const [shard, round] of memory.arrivals) {
    if (memory.round - round < rest) continue
    memory.arrivals.delete(shard)
    // The searches so far could not move this shard.
    if (rest > 0) memory.stuck = undefined
  }
  Object.assign(memory, { owners, leaders: leadersOf(owners), ids: owners.ids })
  return moved
}
