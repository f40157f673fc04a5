/**
 * The state machine that places leaders. It takes an event, and returns the next state and the effects.
 *
 * An agent makes passes. In a pass it reads its engine's groups and measures round trips, the policy judges each group (`schedule/evaluations.ts`),
 * and the transfers that follow are carried out one at a time (`transfer/transfers.ts`). Between passes the agent measures what it does not know
 * well yet (`schedule/measuring.ts`), and evaluates groups again that are waiting for something (`schedule/passes.ts`). Only the agent beside a group's
 * leader moves it.
 *
 * Where to find a rule:
 * - Which voter should lead: `policy/quorumLatency.ts`, `policy/staticPreference.ts` or `policy/nearestPeer.ts`; what a write costs under it: `policy/quorumCost.ts`.
 * - Who may lead, what a draining node does, when nothing may move: `policy/matrixPolicy.ts`.
 * - How long a transfer waits: cooldown, budget and back-off of a group in `transfer/transferGuards.ts`, the pace of an agent in `transfer/attempts.ts`.
 * - When a transfer was not worth it: `transfer/payback.ts`. Where a balancer wants leaders: `policy/assigned.ts`.
 * - When a group is evaluated again: `schedule/nextEvaluation.ts`. When a link is probed: `../../latency/core/probeSchedule.ts`.
 * - How a round trip is estimated: `../../latency/core/linkRounds.ts`. Whose report counts: `../../latency/core/latencyMatrix.ts`. Unmeasured links: `../../latency/core/missingLinks.ts`.
 */
import { applyInput, isInput, type PlacementInput } from "./inputs.ts"
import {
  nothing,
  type PlacementEffect,
  type PlacementEvent,
  type PlacementState,
  type Step
} from "./placementState.ts"
import { hear, isNews } from "./reports.ts"
import { judge, lookFailed, read, startLook } from "./schedule/evaluations.ts"
import { engineMeasured, probed, probeUrgentLinks } from "./schedule/measuring.ts"
import { begin, end, recordGroups, recordListFailure } from "./schedule/passes.ts"
import { close, reachabilityKey } from "./schedule/questions.ts"
import { carryOutNext, confirmed, notConfirmed, transferred } from "./transfer/transfers.ts"

/** One event in, the next state and what to do out. Answers that nobody waits for any more change no decision. */
export const stepPlacement = (state: PlacementState, event: PlacementEvent): Step => {
  let [next, effects] = isInput(event) ? applyInput(state, event) : react(state, event)
  const all: Array<PlacementEffect> = [...effects]
  for (let step = goOn(next, event.nowMillis); step !== undefined; step = goOn(next, event.nowMillis)) {
    ;[next, effects] = step
    all.push(...effects)
  }
  return [next, all]
}

/** Takes in what time and answers bring. */
const react = (state: PlacementState, event: Exclude<PlacementEvent, PlacementInput>): Step => {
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
    case "LookFailed":
      return lookFailed(state, event)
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
const wake = (before: PlacementState, event: Happened<"Woke">): Step => {
  const { asked, draining, heard, nowMillis } = event
  const state = { ...before, drainingReplicas: draining }
  const isBeat = state.beat.atMillis <= nowMillis
  const informed = asked || isBeat || isNews(state, heard) ? hear(state, heard, nowMillis) : state
  return begin(informed, event) ?? probeUrgentLinks(informed, event)
}

/** The next thing that a pass can do without a further answer; undefined when there is none. */
const goOn = (state: PlacementState, nowMillis: number): Step | undefined => {
  const { pass } = state
  if (pass === undefined || pass.isListing || pass.handOver !== undefined) return undefined
  for (const [group, { awaiting }] of pass.looks)
    if (awaiting.size === 0) return judge(state, group, nowMillis)
  if (pass.waiting.length > 0 && pass.looks.size < state.limits.groupsAtOnce) return startLook(state, pass)
  if (pass.looks.size > 0) return undefined
  return pass.wishes.length > 0 ? carryOutNext(state, pass, nowMillis) : end(state, pass, nowMillis)
}

type Happened<Tag extends PlacementEvent["_tag"]> = Extract<PlacementEvent, { readonly _tag: Tag }>

const reached = (state: PlacementState, { group, reachability }: Happened<"Reached">): PlacementState => {
  const { pass } = state
  const look = pass?.looks.get(group)
  if (pass === undefined || look === undefined) return state
  const looks = new Map(pass.looks).set(group, { ...look, reachability })
  return close({ ...state, pass: { ...pass, looks } }, reachabilityKey(group))
}
