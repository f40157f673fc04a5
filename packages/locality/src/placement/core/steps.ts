/** The two halves of `stepPlacement`. A shell that calls them itself can yield between the decisions of a long pass. */
import { applyInput, isInput, type PlacementInput } from "./inputs.ts"
import { nothing, type PlacementEvent, type PlacementState, type PlacementStep } from "./placementState.ts"
import { hear, isNews } from "./reports.ts"
import { judge, evaluationFailed, read, startEvaluation } from "./schedule/evaluations.ts"
import { engineMeasured, probed, probeUrgentLinks } from "./schedule/measuring.ts"
import { begin, end, recordGroups, recordListFailure } from "./schedule/passSchedule.ts"
import { close, reachabilityKey } from "./schedule/pendingRequests.ts"
import { carryOutNext, confirmed, mayBeginNext, notConfirmed, transferred } from "./transfer/transfers.ts"

/** Takes in one event. Call `advancePass` afterwards, until it returns undefined. */
export const applyEvent = (state: PlacementState, event: PlacementEvent): PlacementStep =>
  isInput(event) ? applyInput(state, event) : react(state, event)

/** Takes in what time and answers bring. */
const react = (state: PlacementState, event: Exclude<PlacementEvent, PlacementInput>): PlacementStep => {
  switch (event._tag) {
    case "Woke":
      return wake(state, event)
    case "Listed":
      return [recordGroups(state, event.groups), nothing]
    case "NotListed":
      return [recordListFailure(state, event), nothing]
    case "Read":
      return read(state, event.reading, event.nowMillis)
    case "Reached":
      return [reached(state, event), nothing]
    case "EvaluationFailed":
      return evaluationFailed(state, event)
    case "Probed":
      return probed(state, event)
    case "EngineMeasured":
      return [engineMeasured(state, event), nothing]
    case "Confirmed":
      return confirmed(state, event)
    case "NotConfirmed":
      return notConfirmed(state, event)
    case "Transferred":
      return transferred(state, event)
  }
}

/** Begins a pass when one is due or asked for, else goes on measuring. */
const wake = (before: PlacementState, event: Happened<"Woke">): PlacementStep => {
  const { asked, draining, heard, nowMillis } = event
  const state = { ...before, drainingReplicas: draining }
  const isBeat = state.beat.atMillis <= nowMillis
  const informed = asked || isBeat || isNews(state, heard) ? hear(state, heard, nowMillis) : state
  return begin(informed, event) ?? probeUrgentLinks(informed, event)
}

/** The next thing that a pass can do without a further answer; undefined when there is none. */
export const advancePass = (state: PlacementState, nowMillis: number): PlacementStep | undefined => {
  const { pass } = state
  if (pass === undefined || pass.isListing) return undefined
  for (const [group, { awaiting }] of pass.evaluations) if (awaiting.size === 0) return judge(state, group, nowMillis)
  if (pass.waiting !== undefined && pass.evaluations.size < state.limits.groupsAtOnce)
    return startEvaluation(state, pass)
  if (pass.evaluations.size > 0) return undefined
  if (pass.wishes === undefined) return pass.handOvers.size === 0 ? end(state, pass, nowMillis) : undefined
  return mayBeginNext(state, pass) ? carryOutNext(state, pass, nowMillis) : undefined
}

type Happened<Tag extends PlacementEvent["_tag"]> = Extract<PlacementEvent, { readonly _tag: Tag }>

const reached = (state: PlacementState, { group, reachability }: Happened<"Reached">): PlacementState => {
  const { pass } = state
  const evaluation = pass?.evaluations.get(group)
  if (pass === undefined || evaluation === undefined) return state
  const evaluations = new Map(pass.evaluations).set(group, { ...evaluation, reachability })
  return close({ ...state, pass: { ...pass, evaluations } }, reachabilityKey(group))
}
