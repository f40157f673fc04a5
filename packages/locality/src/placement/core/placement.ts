/**
 * The state machine that places leaders. It takes an event, and returns the next state and the effects.
 *
 * An agent makes passes. In a pass it reads its engine's groups and measures round trips, the policy judges each group
 * (`schedule/evaluations.ts`), and the transfers that follow are carried out (`transfer/transfers.ts`). Between passes
 * the agent measures what it does not know well yet (`schedule/measuring.ts`), and evaluates groups again that are
 * waiting for something (`schedule/passSchedule.ts`). Only the agent beside a group's leader moves it.
 *
 * Where to find a rule:
 *
 * - Which voter should lead: `policy/quorumLatency.ts`, `policy/staticPreference.ts` or `policy/nearestPeer.ts`; what a
 *   write costs under it: `policy/quorumCost.ts`.
 * - Who may lead, what a draining node does, when nothing may move: `policy/matrixPolicy.ts`.
 * - How long a transfer waits: cooldown, budget and back-off of a group in `transfer/transferGuards.ts`, the pace of an
 *   agent in `transfer/attempts.ts`.
 * - When a transfer was not worth it: `transfer/transfers.ts`. Where a balancer wants leaders:
 *   `policy/assignedLeader.ts`.
 * - When a group is evaluated again: `schedule/nextEvaluation.ts`. When a link is probed:
 *   `../../latency/core/probeSchedule.ts`.
 * - How a round trip is estimated: `../../latency/core/linkRounds.ts`. Whose report counts:
 *   `../../latency/core/latencyMatrix.ts`. Unmeasured links: `../../latency/core/missingLinks.ts`.
 */
import type { PlacementEffect, PlacementEvent, PlacementState, PlacementStep } from "./placementState.ts"
import { advancePass, applyEvent } from "./steps.ts"

/** One event in, the next state and what to do out. Answers that nobody waits for any more change no decision. */
export const stepPlacement = (state: PlacementState, event: PlacementEvent): PlacementStep => {
  let [next, effects] = applyEvent(state, event)
  const all: Array<PlacementEffect> = [...effects]
  for (let step = advancePass(next, event.nowMillis); step !== undefined; step = advancePass(next, event.nowMillis)) {
    ;[next, effects] = step
    all.push(...effects)
  }
  return [next, all]
}
