/**
 * Runs the planner in a worker thread. It receives snapshots as messages, and sends their plans back in the same order.
 * Only `PlannerThread` starts it.
 */
import { parentPort } from "node:worker_threads"

import { planRound } from "./core/steadyPlanner.ts"

parentPort?.on("message", (request: Parameters<typeof planRound>) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- threads have no origin
  parentPort?.postMessage(planRound(...request))
})
