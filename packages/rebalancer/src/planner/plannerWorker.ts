/** The planner in a thread of its own: snapshots come as messages, plans go back in the same order. Only `PlannerThread` starts it. */
import { parentPort } from "node:worker_threads"

import { planRound } from "./core/steadyPlanner.ts"

parentPort?.on("message", (request: Parameters<typeof planRound>) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- threads have no origin
  parentPort?.postMessage(planRound(...request))
})
