/** The planner in a thread of its own: snapshots come as messages, plans go back in the same order. Only `PlannerThread` starts it. */
import { parentPort, workerData } from "node:worker_threads"

import type { PlannerSettings } from "./core/settings.ts"
import type { ClusterSnapshot } from "./core/snapshot.ts"
import { makeSteadyPlanner } from "./core/steadyPlanner.ts"

// The thread that starts this one sends its own settings and snapshots.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
const plan = makeSteadyPlanner(workerData as Partial<PlannerSettings>)

parentPort?.on("message", (snapshot: ClusterSnapshot) => {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- threads have no origin
  parentPort?.postMessage(plan(snapshot))
})
