/**
 * Inputs that reach an agent between evaluations: from operators, from a balancer, or from a fresh reading of the
 * engine.
 */
import {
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

const inputTags = ["Seen", "StanceSet", "Configured", "Assigned", "AttemptsCleared", "Told", "Forgiven"] as const

/** Whether the event is such an input. */
export const isInput = (event: PlacementEvent): event is PlacementInput => inputTags.some((tag) => tag === event._tag)

/** Applies an input. */
export const applyInput = (state: PlacementState, event: PlacementInput): PlacementStep => {
  switch (event._tag) {
    case "Seen":
      return [seen(state, event), nothing]
    case "StanceSet":
    case "Told":
      return publish({ ...state, stance: event.stance })
    case "Configured":
      return [configured(state, event), nothing]
    case "Assigned":
      return [setAssignments(state, event), nothing]
    case "AttemptsCleared":
    case "Forgiven":
      return [clearAttempts(state, event), nothing]
  }
}

/** A group whose leader changed since its last evaluation is evaluated soon, without waiting for the next pass. */
const seen = (state: PlacementState, { nowMillis, status }: Happened<"Seen">): PlacementState => {
  const { reading } = groupOf(state, status.group)
  if (reading === undefined) return state
  const { leader, term } = reading.status
  if (leader === status.leader && term === status.term) return state
  return withGroup(state, status.group, { reading: { ...reading, status }, lookAgainMillis: nowMillis })
}

/** Every group is evaluated soon under the new limits. A new interval counts from now. */
const configured = (state: PlacementState, { limits, nowMillis }: Happened<"Configured">): PlacementState => {
  const dueMillis = nowMillis + limits.intervalMillis
  const beat = limits.intervalMillis === state.limits.intervalMillis ? state.beat : { dueMillis, atMillis: dueMillis }
  const groups = new Map([...state.groups].map(([group, known]) => [group, { ...known, lookAgainMillis: nowMillis }]))
  return { ...state, beat, groups, limits }
}

/** A group whose assigned leader changed is evaluated soon. */
const setAssignments = (
  state: PlacementState,
  { kept, maxDetourMillis, nowMillis, wanted }: Happened<"Assigned">
): PlacementState => {
  const groups = new Map(
    [...state.groups].map(([group, known]) => [
      group,
      wanted.get(group) === state.assignments.wanted.get(group)
        ? known
        : { ...known, lookAgainMillis: Math.min(nowMillis, known.lookAgainMillis) }
    ])
  )
  return { ...state, groups, assignments: { wanted, maxDetourMillis, kept } }
}

const clearAttempts = (
  state: PlacementState,
  { group, nowMillis }: Happened<"AttemptsCleared" | "Forgiven">
): PlacementState =>
  withGroup({ ...state, ownAttempts: state.ownAttempts.filter((attempt) => attempt.group !== group) }, group, {
    guards: forgive(groupOf(state, group).guards, nowMillis)
  })

/** @deprecated Renamed to `PlacementInput`. */
export type Word = PlacementInput
/**
 * @deprecated Renamed to `isInput`.
 * @alias
 */
export const isWord = isInput
/**
 * @deprecated Renamed to `applyInput`.
 * @alias
 */
export const heedWord = applyInput
