/**
 * Turns the result of a search into the moves that one plan can make. If those achieve nothing, it looks for smaller
 * steps that do.
 */
import { coolFullest, moveLess } from "../balance/moveLess.ts"
import { type Imbalance, rounding } from "../balance/progress.ts"
import { relieveTogether, sequenceGains } from "../balance/relieve.ts"
import { copyOfLayout, fullestIn, type Layout, restore, standingOf, startFromHere, takeStep } from "../model/layout.ts"
import type { ExplainedPlan, MoveCause } from "../model/plan.ts"
import { type Search, startSearch } from "../model/search.ts"
import type { PlannerSettings } from "../model/settings.ts"
import type { ClusterSnapshot } from "../model/snapshot.ts"
import { isBeyondSpread } from "../model/tenants.ts"
import { amountUnmet, countMisplaced, excessOf, findStranded } from "../model/unmet.ts"
import type { Unsettled } from "../model/unsettled.ts"
import { isSmall } from "../repair/repack.ts"
import { mayRepack, type Mended, repair, repairs, repairTogether, urgentRepairs } from "../repair/repair.ts"
import { netMoves } from "./netMoves.ts"
import { type Allowance, loadAfter, type Schedule, schedule } from "./schedule.ts"

/** What the drafts of one plan share. Searches change `layout`, and `before` stays as the drops leave it. */
export interface Task {
  readonly snapshot: ClusterSnapshot
  readonly layout: Layout
  readonly before: Layout
  readonly settings: PlannerSettings
  readonly unsettled: Unsettled
  readonly imbalance: Imbalance
  /** Balances with steps that need no other step. */
  readonly balanceSingly: (search: Search) => void
  /** Steps that need each other cannot bring the fullest node below this ratio. Infinity if they may not be tried. */
  readonly fullestMin: number
  /** The search that has led to `layout`. What is left of its effort is for such steps. */
  readonly search: Search
}

/** Why the search moved the copies, and whether it gathered them into runs. */
export interface SearchOutcome extends Pick<Allowance, "hasRuns" | "sequence"> {
  readonly mended: Mended
}

/** The moves of one plan. */
interface Draft {
  readonly scheduled: Schedule
  readonly causeOf: (shard: number, from: number, to?: number) => MoveCause
}

/** What a plan does, and what it leaves. */
export type Decided = Draft & Pick<ExplainedPlan, "remaining" | "stranded">

/** The moves towards `layout`, as the search has left it. It may change `layout` again. */
export const draftPlan = (task: Task, searched: SearchOutcome): Decided => {
  const { layout, snapshot } = task
  if ((snapshot.failed?.length ?? 0) === 0) return draftInOrder(task, searched)
  const found = standingOf(layout)
  const draft = draftInOrder(task, searched)
  if (draft.scheduled.order.length > 0) return draft
  // The other moves are of no use unless one that has failed goes first.
  restore(layout, found)
  return draftInOrder({ ...task, snapshot: { ...snapshot, failed: [] } }, searched)
}

const draftInOrder = (task: Task, searched: SearchOutcome): Decided => {
  const { before, layout, snapshot, unsettled } = task
  const stranded = findStranded(layout, snapshot)
  const whole = draftOf(task, searched)
  const { count } = whole.scheduled.moves
  const isGood =
    count === 0 ||
    (isUseful(task, whole) &&
      !misplacesCopies(task, whole) &&
      !postponesRepairs(task, whole) &&
      startsWell(task, whole))
  const isInDoubt = !isGood || onlyBalancesBesideUnmet(task, whole)
  const found = isInDoubt ? standingOf(layout) : undefined
  // Balancing would take back the room that an earlier plan has made for a repair, so such a repair goes on first.
  const repairing = found && draftRepair(task)
  if (found && repairing === undefined) restore(layout, found)
  const first = repairing ?? (isGood ? whole : draftBalance(task))
  const draft = first.scheduled.order.length > 0 ? first : (draftSequence(task) ?? first)
  const made = draft.scheduled.order.length
  // Only a move that is made, or is in progress, can make the other moves possible.
  const isStuck = count > 0 && made + unsettled.shards.size === 0
  return isStuck
    ? { ...draft, remaining: 0, stranded: findStranded(before, snapshot) }
    : { ...draft, remaining: Math.max(0, count - made), stranded }
}

/** How many moves one plan may hold. */
const maxMovesOf = ({ shards }: Layout, { maxMoves }: PlannerSettings): number =>
  maxMoves ?? Math.min(10_000, Math.max(10, Math.ceil(shards / 10)))

type Drafted = Omit<Task, "balanceSingly" | "fullestMin" | "imbalance" | "search">

/** The moves towards `layout` that are possible and that one plan may hold. */
const draftOf = (
  task: Drafted,
  { hasRuns = false, mended, sequence }: SearchOutcome,
  isWorthIt?: Allowance["isWorthIt"]
): Draft => {
  const { before, layout, settings, unsettled } = task
  const causeOf = causesIn(task, mended)
  const scheduled = schedule(layout, before.load, netMoves(layout), {
    before,
    maxMoves: maxMovesOf(layout, settings),
    movesPerNode: settings.movesPerNode,
    firstWaveMax: settings.maxMoves,
    failed: task.snapshot.failed,
    unsettled,
    hasRuns,
    sequence,
    isWorthIt,
    isRepair: (shard, from) => causeOf(shard, from) !== "balance"
  })
  return { causeOf, scheduled }
}

/** The same for a plan that may hold any number of moves. */
const uncutDraftOf = (task: Drafted, outcome: SearchOutcome): Draft =>
  draftOf({ ...task, settings: { ...task.settings, maxMoves: Infinity } }, outcome)

/**
 * Lets the last passes of a small cluster change the layout, as long as moves can lead there. They may take other
 * copies off a node that is over its limit than the repair did, so this returns the causes anew.
 */
export const economize = (task: Drafted, search: Search, outcome: SearchOutcome, fullestMin: number): Mended => {
  const { settings } = task
  const countImpossible = (): number => {
    const { moves, order } = uncutDraftOf(task, {
      ...outcome,
      mended: withLimitRepairs(task, outcome.mended)
    }).scheduled
    return moves.count - order.length
  }
  const impossible = countImpossible()
  const isReachable = (): boolean => countImpossible() <= impossible
  coolFullest(search, settings, fullestMin, isReachable)
  moveLess(search, settings, isReachable)
  return withLimitRepairs(task, outcome.mended)
}

/** Adds the cause `limit` for as many further shards as each node needs to get within its limits. */
const withLimitRepairs = ({ before, layout }: Drafted, mended: Mended): Mended => {
  const { dimensions, load, rules } = before
  const excess = rules.limits?.map((limit, index) => load[index]! - limit)
  if (excess === undefined) return mended
  const { amount, count, from, shard } = netMoves(layout)
  const causes = new Map(mended)
  const indexes = Array.from({ length: count }, (_, index) => index).filter((index) => from[index]! >= 0)
  for (const index of indexes.toSorted((a, b) => Number(mended.has(shard[b]!)) - Number(mended.has(shard[a]!)))) {
    for (let d = 0; d < dimensions; d++) {
      const at = from[index]! * dimensions + d
      const relief = amount[index * dimensions + d]!
      if (excess[at]! > 0 && relief > 0 && !causes.has(shard[index]!)) causes.set(shard[index]!, "limit")
      excess[at]! -= relief
    }
  }
  return causes
}

/** Returns why a shard moves off a node. */
const causesIn =
  ({ before, snapshot }: Drafted, mended: Mended) =>
  (shard: number, from: number, to?: number): MoveCause => {
    const { dimensions, load, rules } = before
    if (from < 0) return "orphaned"
    const { condition, limit } = snapshot.nodes[from]!
    if (condition === "dead" || condition === "removed" || condition === "draining") return condition
    const cause = mended.get(shard)
    // Another copy of the same shard may move for balance, or for its pin.
    if (cause === "limit" && limit?.some((most, d) => load[from * dimensions + d]! > most) === true) return cause
    if (cause === "spread" && isBeyondSpread(before, shard, from)) return "tenant"
    if (cause === undefined || cause === "limit" || cause === "spread")
      return rules.pins.has(shard) ? "pinned" : "balance"
    return to !== undefined && rules.pins.get(shard) === to ? "pinned" : cause
  }

/** Whether a copy that moves from this node needs a home: the node is closing, or the copy is new and `from` is -1. */
const needsHome = ({ closing }: Layout, from: number): boolean => from < 0 || closing[from] !== 0

const givesHome = (before: Layout, { moves, order }: Schedule): boolean =>
  order.some((index) => needsHome(before, moves.from[index]!))

const onlyBalances = ({ causeOf, scheduled: { moves, order } }: Draft): boolean =>
  order.every((index) => causeOf(moves.shard[index]!, moves.from[index]!) === "balance")

/** Whether the moves give a copy a home that it needs, take load from above a limit, or improve the balance. */
const isProgress = (before: Layout, scheduled: Schedule, imbalance: Imbalance): boolean => {
  const { load } = scheduled
  if (givesHome(before, scheduled)) return true
  if (excessOf(before, load) < excessOf(before, before.load) - rounding) return true
  const after = { ...before, load }
  let gain = 0
  for (let node = 0; node < before.nodes; node++) gain += imbalance(before, node) - imbalance(after, node)
  return gain > rounding
}

/** A whole plan that puts copies where they belong is useful, whatever it does to the balance. */
const isUseful = ({ before, imbalance, layout }: Task, draft: Draft): boolean =>
  isProgress(before, draft.scheduled, imbalance) || (isWhole(draft) && countMisplaced(layout) < countMisplaced(before))

/**
 * Whether the plan holds a part of a repair that leaves more to repair. Such a part may improve the balance by chance,
 * but the next plan would take it back. Moves for balance misplace no copy, so they need no check.
 */
const misplacesCopies = ({ before }: Task, draft: Draft): boolean =>
  !isWhole(draft) &&
  !onlyBalances(draft) &&
  !givesHome(before, draft.scheduled) &&
  countMisplaced(layoutAfter(before, draft)) > countMisplaced(before)

/**
 * Whether the search found homes for copies, but the plan has none of those moves. Its other moves might fill the room
 * that an earlier plan made for them.
 */
const postponesRepairs = ({ before, unsettled }: Task, { scheduled }: Draft): boolean =>
  unsettled.shards.size === 0 &&
  scheduled.moves.from.subarray(0, scheduled.moves.count).some((from) => needsHome(before, from)) &&
  !givesHome(before, scheduled)

/** A caller that makes only the first moves must not get half of an exchange, which its next plan would undo. */
const startsWell = ({ before, imbalance, snapshot: { movesAtOnce } }: Task, { scheduled }: Draft): boolean => {
  if (movesAtOnce === undefined) return true
  const order = scheduled.order.subarray(0, movesAtOnce).filter((index) => scheduled.wave[index] === 0)
  if (order.length === scheduled.order.length) return true
  // A shard rests after a handover, so the move that the handover prepares may never follow.
  const { isHandOver, shard } = scheduled.moves
  const prepares = order.some((index) => isHandOver[index] === 1 && shard[index + 1] === shard[index])
  if (order.length < Math.max(1, movesAtOnce) && !prepares) return true
  return isProgress(before, { ...scheduled, order, load: loadAfter(before, scheduled.moves, order) }, imbalance)
}

/**
 * A move has the cause of its shard in the whole search, so the cause proves nothing once other moves are cut off.
 * Suppose that shard 4 follows its tenant from a to b, because shard 12 leaves a. Without the move of shard 12, that
 * scatters the tenant, and the next plan moves shard 4 back. So a part of a plan must leave less to repair.
 */
const hasRepair = ({ before }: Task, draft: Draft): boolean => {
  if (onlyBalances(draft)) return false
  if (isWhole(draft) || givesHome(before, draft.scheduled)) return true
  return amountUnmet(layoutAfter(before, draft)) < amountUnmet(before) - rounding
}

/**
 * A search for runs makes no room for later repairs, so its plans are exempt. They may relieve a node that is over its
 * limit as they fill a new one, and a repair in their place would scatter thousands of small shards.
 */
const onlyBalancesBesideUnmet = (task: Task, draft: Draft): boolean =>
  task.snapshot.prefersRuns !== true &&
  draft.scheduled.order.length > 0 &&
  task.before.rules.isRoomScarce &&
  !hasRepair(task, draft) &&
  amountUnmet(task.before) > 0

/** The first draft that repairs something, or that makes room for a repair that the next plans will finish. */
const draftRepair = (task: Task): Draft | undefined => {
  for (const draft of repairDrafts(task)) if (hasRepair(task, draft) || isFinishedLater(task, draft)) return draft
  return undefined
}

/** A sequence of this many repairs is worth starting, even if no plan can hold it. */
const sequenceMax = 10

/** Drafts that hold a repair or its first moves: each kind of repair by itself, and then all kinds in one sequence. */
function* repairDrafts(task: Task): Generator<Draft, undefined> {
  const { before, layout, settings, snapshot } = task
  const startsRepair = (draft: Draft, outcome: SearchOutcome): boolean =>
    hasRepair(task, draft) || (draft.scheduled.order.length > 0 && hasRepair(task, uncutDraftOf(task, outcome)))
  for (const kind of repairs) {
    // A chain may redirect a repair that was possible by itself, and make it wait for moves that wait for it.
    for (const isWithoutChains of [snapshot.prefersRuns, true]) {
      restore(layout, before)
      const mended = repair(startSearch(layout, settings), isWithoutChains, [kind])
      const draft = draftOf(task, { mended })
      if (isWithoutChains !== true && stopsAfterHandover(task, draft)) continue
      if (startsRepair(draft, { mended })) yield draft
      if (draft.scheduled.moves.count === 0) break
    }
  }
  const unmet = mayRepack(before) && snapshot.prefersRuns !== true ? amountUnmet(before) : 0
  if (unmet === 0) return
  const maxMoves = maxMovesOf(layout, settings)
  for (const most of new Set([maxMoves, Math.max(maxMoves, sequenceMax)])) {
    restore(layout, before)
    const outcome = repairTogether(startSearch(layout, settings), most)
    if (amountUnmet(layout) >= unmet - rounding) continue
    const draft = draftOf(task, outcome)
    if (isWhole(draft) ? startsWell(task, draft) : startsRepair(draft, outcome)) yield draft
  }
}

/** How many plans `isFinishedLater` looks ahead. Each of them costs a pass over all copies. */
const plansAheadIn = ({ home }: Layout): number => Math.min(16, Math.ceil(500_000 / home.length))

/**
 * Whether each of the next plans finds a shorter rest of the repair that this draft starts. A repair goes before
 * balancing, so those plans will be made.
 *
 * The planner has no memory. Suppose that shard 3 leaves n1 to make room for shard 8, and the next search misses the
 * rest of that chain. Balancing, or another chain, would bring shard 3 back, and the two plans would alternate
 * forever.
 */
const isFinishedLater = (task: Task, draft: Draft, plans = plansAheadIn(task.before)): boolean => {
  const before = startFromHere(layoutAfter(task.before, draft))
  const next = { ...task, before, layout: copyOfLayout(before) }
  const rest = repairDrafts(next).next().value
  if (rest === undefined) return false
  if (hasRepair(next, rest)) return true
  if (rest.scheduled.moves.count >= draft.scheduled.moves.count) return false
  return plans === 1 || isFinishedLater(next, rest, plans - 1)
}

/** A new working copy in which the draft's moves are done. */
const layoutAfter = (before: Layout, { scheduled: { moves, order } }: Draft): Layout => {
  const after = copyOfLayout(before)
  for (const index of order)
    takeStep(after, after.home.indexOf(moves.from[index]!, moves.shard[index]! * after.copies), moves.to[index]!)
  return after
}

/** Whether a shard hands over only for a move that the plan leaves out. The next plan might hand it back. */
const stopsAfterHandover = ({ before }: Task, { scheduled: { moves, order, wave } }: Draft): boolean =>
  order.some(
    (index) =>
      moves.isHandOver[index] === 1 &&
      before.closing[moves.from[index]!] === 0 &&
      moves.shard[index + 1] === moves.shard[index] &&
      wave[index + 1] === -1
  )

const isWhole = ({ scheduled }: Draft): boolean => scheduled.order.length === scheduled.moves.count

/** Moves that each improve the balance. */
const draftBalance = (task: Task): Draft => {
  const { balanceSingly, before, imbalance, layout, settings } = task
  restore(layout, before)
  const search = startSearch(layout, settings)
  // The further repairs of a moving shard must wait, but they count. If shard 7 is getting its second copy and its
  // third will go to the empty node d, balancing must not fill d meanwhile.
  if (task.unsettled.shards.size > 0) repair(search, false, urgentRepairs)
  balanceSingly(search)
  return draftOf(
    task,
    { mended: new Map() },
    (from, to, nodes) => nodes.reduce((gain, node) => gain + imbalance(from, node) - imbalance(to, node), 0) > rounding
  )
}

/** The last resort for a hot node of a small cluster in which nothing moves: steps that help only together. */
const draftSequence = (task: Task): Draft | undefined => {
  const { before, fullestMin, imbalance, layout, search, settings, unsettled } = task
  const fullest = fullestIn(before)
  if (fullest <= Math.max(fullestMin, 1 + settings.start) || !isSmall(layout) || unsettled.shards.size > 0)
    return undefined
  for (const gain of sequenceGains.filter((one) => fullest * (1 - one) >= fullestMin)) {
    restore(layout, before)
    const sequence = relieveTogether(search, gain, maxMovesOf(layout, settings))
    const draft = draftOf(task, { mended: new Map(), sequence })
    if (isWhole(draft) && isProgress(before, draft.scheduled, imbalance) && startsWell(task, draft)) return draft
  }
  restore(layout, before)
  return undefined
}
