/**
 * When a group is evaluated.
 *
 * An evaluation costs requests to the engine, so the regular pass over all groups (`beat`) is rare: every 90 s by
 * default. That alone would be slow. Suppose that n1 leads a group, and its agent finds n2 better. The guards want
 * three such evaluations that span a minute, and regular passes would need three minutes for them. So the group is
 * evaluated again after 30 s and after 60 s, in early passes that cover only the groups that are due. A group is due
 * when:
 *
 * - the wait that its last decision named may be over, or a failing engine or a drain should be tried again
 *   (`nextEvaluation.ts`);
 * - all the links that its last decision lacked have been measured (`groupsDue`);
 * - its assigned leader, its pin or the options have changed, or its attempts were cleared (`../inputs.ts`);
 * - another agent reports a transfer (`../reports.ts`).
 *
 * The agent does not watch the engine. It notices an election at the group's next evaluation, or when `explain` reads
 * the group.
 *
 * What must hold: one pass runs at a time, including its transfers, and whatever becomes due meanwhile waits for its
 * end. That includes a group that the pass is evaluating or transferring, because its decision may predate the reason.
 * Early passes never shift the regular ones. Regular passes that become due during a pass over all groups are dropped,
 * so a slow engine causes no backlog. `evaluations.ts` has the steps of one evaluation.
 */
import { jittered } from "../../../latency/core/probeSchedule.ts"
import { distinctLinks, openLinks } from "../../../latency/core/wantedLinks.ts"
import { freshnessAt } from "../groupView.ts"
import { listOf } from "../persistent.ts"
import {
  andThen,
  dueBy,
  type Pass,
  type PlacementEvent,
  type PlacementState,
  type PlacementStep,
  unknownGroup
} from "../placementState.ts"
import { publish } from "../reports.ts"
import { considerProbes } from "./measuring.ts"

/** When the agent must be woken next; Infinity while a pass is in progress. */
export const wakeMillis = ({ beat, groups, listAgainMillis, pass, probeAgainMillis }: PlacementState): number =>
  pass === undefined
    ? [...groups.values()].reduce(
        (earliest, group) => Math.min(earliest, group.evaluateAgainMillis),
        Math.min(beat.atMillis, listAgainMillis, probeAgainMillis)
      )
    : Number.POSITIVE_INFINITY

/** Begins a pass if one is due or asked for; undefined when none is. */
export const begin = (
  state: PlacementState,
  { asked, nowMillis, random }: Extract<PlacementEvent, { readonly _tag: "Woke" }>
): PlacementStep | undefined => {
  const isRegularDue = state.beat.atMillis <= nowMillis
  const isFull = asked || isRegularDue || state.listAgainMillis <= nowMillis
  const waiting = isFull ? [] : groupsDue(state, nowMillis)
  if (!isFull && waiting.length === 0) return undefined
  const pass: Pass = {
    startedMillis: nowMillis,
    isEarly: !asked && !isRegularDue,
    isListing: isFull,
    listed: undefined,
    waiting: listOf(waiting),
    evaluations: new Map(),
    asked: new Map(),
    wishes: undefined,
    handOvers: new Map(),
    random
  }
  const beat =
    isRegularDue && !asked
      ? regularPassAt(state, state.beat.dueMillis + state.limits.intervalMillis, random)
      : state.beat
  return [{ ...state, beat, pass }, isFull ? [{ _tag: "List" }] : []]
}

/**
 * A regular pass starts up to 20 % of an interval early or late, so that agents that start together don't probe
 * together.
 */
const regularPassAt = (
  { limits: { intervalMillis } }: PlacementState,
  dueMillis: number,
  random: number
): PlacementState["beat"] => ({
  dueMillis,
  atMillis: dueMillis - intervalMillis + jittered(intervalMillis, random)
})

const groupsDue = (state: PlacementState, nowMillis: number): ReadonlyArray<string> => {
  const freshness = freshnessAt(state.limits, nowMillis)
  return [...state.groups].flatMap(([group, { lacking, evaluateAgainMillis }]) => {
    if (evaluateAgainMillis <= nowMillis) return [group]
    if (lacking.length === 0) return []
    const open = openLinks(lacking, state.matrix, freshness)
    return lacking.some((link) => open.has(link)) ? [] : [group]
  })
}

/** Records the groups that the engine has listed, and forgets all others. */
export const recordGroups = (state: PlacementState, groups: ReadonlyArray<string>): PlacementState => {
  const { pass } = state
  if (pass === undefined) return state
  const distinct = [...new Set(groups)]
  return {
    ...state,
    groups: new Map(distinct.map((group) => [group, state.groups.get(group) ?? unknownGroup])),
    listAgainMillis: Number.POSITIVE_INFINITY,
    listError: undefined,
    pass: { ...pass, isListing: false, listed: distinct, waiting: listOf(distinct) }
  }
}

/**
 * Records a failed listing. Until the first listing succeeds, each retry waits as long as we have been trying, and at
 * least 5 s.
 */
export const recordListFailure = (
  state: PlacementState,
  { detail, nowMillis }: Extract<PlacementEvent, { readonly _tag: "NotListed" }>
): PlacementState => {
  const { listAgainMillis, pass, startedMillis } = state
  if (pass === undefined) return state
  return {
    ...state,
    listError: detail,
    listAgainMillis: Number.isFinite(listAgainMillis)
      ? nowMillis + Math.max(5000, nowMillis - startedMillis)
      : listAgainMillis,
    pass: { ...pass, isListing: false }
  }
}

/** Forgets a pass whose responses will never arrive. The groups that it had begun to evaluate are due again. */
export const abandon = (state: PlacementState, nowMillis: number): PlacementState => {
  const { pass } = state
  const begun = [...(pass?.evaluations.keys() ?? []), ...(pass?.handOvers.keys() ?? [])]
  for (let wishes = pass?.wishes; wishes !== undefined; wishes = wishes.rest) begun.push(wishes.first.group)
  const dropped: PlacementState = { ...state, pass: undefined, open: new Set() }
  return begun.reduce((next, group) => dueBy(next, group, nowMillis), dropped)
}

/** Ends the pass, and publishes this agent's report. */
export const end = (state: PlacementState, pass: Pass, nowMillis: number): PlacementStep => {
  const { dueMillis } = state.beat
  const hasOverrun = pass.listed !== undefined && dueMillis > pass.startedMillis && dueMillis <= nowMillis
  const next = nextTick(dueMillis, nowMillis, state.limits.intervalMillis)
  const beat = hasOverrun ? regularPassAt(state, next.dueMillis, pass.random) : state.beat
  const lacking = distinctLinks([...state.groups.values()].flatMap((group) => group.lacking))
  const ended = considerProbes({ ...state, beat, lacking, pass: undefined }, nowMillis, pass.random)
  return andThen(publish(ended), (published) => [
    published,
    [
      {
        _tag: "EndPass",
        startedMillis: pass.startedMillis,
        listed: pass.listed,
        droppedBeats: hasOverrun ? next.dropped + 1 : 0
      }
    ]
  ])
}

/** The first tick after now, in steps of the interval from `dueMillis`, and how many ticks were missed before it. */
export const nextTick = (
  dueMillis: number,
  nowMillis: number,
  intervalMillis: number
): { readonly dueMillis: number; readonly dropped: number } => {
  const dropped = Math.max(0, Math.floor((nowMillis - dueMillis) / intervalMillis))
  return { dueMillis: dueMillis + (dropped + 1) * intervalMillis, dropped }
}
