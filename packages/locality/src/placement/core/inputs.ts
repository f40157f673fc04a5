/**
 * Inputs that reach an agent between evaluations: from operators, from a balancer, or from a fresh reading of the
 * engine.
 */
import {
  dueBy,
  groupOf,
  nothing,
  type PlacementEvent,
  type PlacementState,
  type PlacementStep,
  withGroup
} from "./placementState.ts"
import { publish } from "./reports.ts"
import { forgive } from "./transfer/transferGuards.ts"

type Happened<Tag extends PlacementEvent["_tag"]> = Extract<PlacementEvent, { readonly _tag: Tag }>

/** An input from outside the evaluation loop. */
export type PlacementInput = Happened<(typeof inputTags)[number]>

const inputTags = ["Seen", "StanceSet", "Configured", "Assigned", "AttemptsCleared"] as const

/** Whether the event is such an input. */
export const isInput = (event: PlacementEvent): event is PlacementInput => inputTags.some((tag) => tag === event._tag)

/** Applies an input. */
export const applyInput = (state: PlacementState, event: PlacementInput): PlacementStep => {
  switch (event._tag) {
    case "Seen":
      return [seen(state, event), nothing]
    case "StanceSet":
      return publish({ ...state, stance: event.stance })
    case "Configured":
      return [configured(state, event), nothing]
    case "Assigned":
      return [setAssignments(state, event), nothing]
    case "AttemptsCleared":
      return [clearAttempts(state, event), nothing]
  }
}

/** A group whose leader changed since its last evaluation is evaluated soon, without waiting for the next pass. */
const seen = (state: PlacementState, { nowMillis, status }: Happened<"Seen">): PlacementState => {
  const { reading } = groupOf(state, status.group)
  if (reading === undefined) return state
  const { leader, term } = reading.status
  if (leader === status.leader && term === status.term) return state
  return dueBy(withGroup(state, status.group, { reading: { ...reading, status } }), status.group, nowMillis)
}

/** Makes those groups due that an input affects. */
const evaluateSoon = (
  state: PlacementState,
  nowMillis: number,
  isAffected: (group: string) => boolean
): PlacementState =>
  [...state.groups.keys()].filter(isAffected).reduce((next, group) => dueBy(next, group, nowMillis), state)

/** Every group is evaluated soon under the new limits. A new interval counts from now. */
const configured = (state: PlacementState, { limits, nowMillis }: Happened<"Configured">): PlacementState => {
  const dueMillis = nowMillis + limits.intervalMillis
  const beat = limits.intervalMillis === state.limits.intervalMillis ? state.beat : { dueMillis, atMillis: dueMillis }
  return evaluateSoon({ ...state, beat, limits }, nowMillis, () => true)
}

/** A group is evaluated soon if its assigned leader, its pin or the detour that it may take has changed. */
const setAssignments = (
  state: PlacementState,
  { kept, maxDetourMillis, nowMillis, wanted }: Happened<"Assigned">
): PlacementState => {
  const before = state.assignments
  const hasChanged = (group: string) =>
    wanted.get(group) !== before.wanted.get(group) ||
    (kept?.has(group) ?? false) !== (before.kept?.has(group) ?? false) ||
    (wanted.has(group) && maxDetourMillis !== before.maxDetourMillis)
  return evaluateSoon({ ...state, assignments: { wanted, maxDetourMillis, kept } }, nowMillis, hasChanged)
}

const clearAttempts = (state: PlacementState, { group, nowMillis }: Happened<"AttemptsCleared">): PlacementState => {
  const ownAttempts = state.ownAttempts.filter((attempt) => attempt.group !== group)
  const guards = forgive(groupOf(state, group).guards, nowMillis)
  const cleared = withGroup({ ...state, ownAttempts }, group, { guards })
  // The engine has not listed an unknown group, so reading it would only fail.
  return state.groups.has(group) ? dueBy(cleared, group, nowMillis) : cleared
}
