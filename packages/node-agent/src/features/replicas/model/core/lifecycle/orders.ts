/**
 * Says which of the coordinator's orders a node accepts in each state. An order may arrive late or twice. The node
 * ignores one that does not fit, and its next report tells the coordinator the real state.
 *
 * Before it asks here, the node refuses an order whose fencing token is smaller than one that it has seen, because the
 * sender is no longer the coordinator (`node/hostCommands.ts`).
 */
import type { HostCommand } from "../../nodeCalls.ts"
import { isWithdrawn, type LocalState } from "./ReplicaState.ts"

/** A move's stages only go forward: prepared, learner, caughtUp, voter. */
export const acceptsOrder = (state: LocalState, order: HostCommand["order"]): boolean => {
  const stage = state._tag === "Joining" ? state.stage : undefined
  switch (order._tag) {
    case "Prepare":
      return state._tag === "Member" || stage === "prepared"
    case "Start":
      if (order.role === "learner") return stage === "prepared" || stage === "learner"
      // A withdrawn replica may have got its vote just before it was stopped, and must then run again.
      return (stage !== undefined && stage !== "prepared") || isWithdrawn(state)
    case "StopLearner":
    case "NoteVote":
      return stage === "learner"
    case "Finish":
    case "Cancel":
      return state._tag === "Joining"
    case "Retire":
      return state._tag !== "Joining"
    case "Destroy":
      return isWithdrawn(state)
    case "Stop":
      return true
  }
}

/** A replica that has started may have got its vote since its last stage, so only a later reading can justify a stop. */
export const stateAfterCancel = (state: LocalState): "Cancelled" | "Retired" =>
  state._tag === "Joining" && state.stage === "prepared" ? "Retired" : "Cancelled"
