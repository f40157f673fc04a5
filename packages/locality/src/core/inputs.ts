/** What an agent is told between its looks: by operators, by a balancer, and by whoever has just read the engine. */
import {
  groupOf,
  nothing,
  type PlacementEvent,
  type PlacementState,
  type Step,
  withGroup
} from "./placementState.ts"
import { publish } from "./reports.ts"
import { forgive } from "./transferGuards.ts"

type Happened<Tag extends PlacementEvent["_tag"]> = Extract<PlacementEvent, { readonly _tag: Tag }>

/** What somebody says. */
export type Word = Happened<"Seen" | "Told" | "Assigned" | "Forgiven">

/** Whether the event is what somebody says. */
export const isWord = (event: PlacementEvent): event is Word =>
  event._tag === "Seen" || event._tag === "Told" || event._tag === "Assigned" || event._tag === "Forgiven"

/** Takes it in. */
export const heedWord = (state: PlacementState, event: Word): Step => {
  switch (event._tag) {
    case "Seen":
      return [seen(state, event), nothing]
    case "Told":
      return publish({ ...state, stance: event.stance })
    case "Assigned":
      return [assigned(state, event), nothing]
    case "Forgiven":
      return [forgiven(state, event), nothing]
  }
}

/** Leadership that changed since the last look is looked at soon, not with the next pass. */
const seen = (state: PlacementState, { nowMillis, status }: Happened<"Seen">): PlacementState => {
  const { reading } = groupOf(state, status.group)
  if (reading === undefined) return state
  const { leader, term } = reading.status
  if (leader === status.leader && term === status.term) return state
  return withGroup(state, status.group, { reading: { ...reading, status }, lookAgainMillis: nowMillis })
}

/** Groups that are wanted elsewhere than before are looked at soon. */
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
