/** Inputs that reach an agent between evaluations: from operators, from a balancer, or from a fresh reading of the engine. */
import {
  groupOf,
  nothing,
  type PlacementEvent,
  type PlacementState,
  type Step,
  withGroup
} from "./placementState.ts"
import { publish } from "./reports.ts"
import { forgive } from "./transfer/transferGuards.ts"

type Happened<Tag extends PlacementEvent["_tag"]> = Extract<PlacementEvent, { readonly _tag: Tag }>

/** An input from outside the evaluation loop. */
export type PlacementInput = Happened<"Seen" | "Told" | "Configured" | "Assigned" | "Forgiven">

/** Whether the event is such an input. */
export const isInput = (event: PlacementEvent): event is PlacementInput =>
  event._tag === "Seen" ||
  event._tag === "Told" ||
  event._tag === "Configured" ||
  event._tag === "Assigned" ||
  event._tag === "Forgiven"

/** Applies an input. */
export const applyInput = (state: PlacementState, event: PlacementInput): Step => {
  switch (event._tag) {
    case "Seen":
      return [seen(state, event), nothing]
    case "Told":
      return publish({ ...state, stance: event.stance })
    case "Configured":
      return [configured(state, event), nothing]
    case "Assigned":
      return [assigned(state, event), nothing]
    case "Forgiven":
      return [forgiven(state, event), nothing]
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
  const beat =
    limits.intervalMillis === state.limits.intervalMillis ? state.beat : { dueMillis, atMillis: dueMillis }
  const groups = new Map(
    [...state.groups].map(([group, known]) => [group, { ...known, lookAgainMillis: nowMillis }])
  )
  return { ...state, beat, groups, limits }
}

/** A group whose assigned leader changed is evaluated soon. */
const assigned = (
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

const forgiven = (state: PlacementState, { group, nowMillis }: Happened<"Forgiven">): PlacementState =>
  withGroup(
    { ...state, ownAttempts: state.ownAttempts.filter((attempt) => attempt.group !== group) },
    group,
    { guards: forgive(groupOf(state, group).guards, nowMillis) }
  )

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
