/** Advances the operation in progress: the first part that is not done takes one step, or the operation ends. */
import { Membership } from "@coterie/membership"
import { Effect, Struct } from "effect"

import { leaderUnavailable } from "../../api/problems.ts"
import { type PartReport, pending } from "../../engines/MemberRemover.ts"
import { EventLog } from "../../runtime/events/EventLog.ts"
import { commandOf, intentsOf, type Operation } from "../drain/intents/Operation.ts"
import { Overrides } from "../drain/Overrides.ts"
import { agentsFacts } from "./agentsFacts.ts"
import { leaveList } from "./changeList.ts"
import { agentBlockers } from "./core/agentsOutlook.ts"
import type { OperationStore } from "./OperationStore.ts"
import { partsOf } from "./parts/partsOf.ts"

/** Returns the report of the part at work and the steps that remain; undefined when the operation has ended. */
export const advance = Effect.fnUntraced(function* (
  store: OperationStore,
  operation: Operation,
  all: ReadonlyArray<Operation>
) {
  const isCancelling = operation.state === "cancelling"
  const blockers = isCancelling ? [] : agentBlockers(yield* agentsFacts(operation, all))
  const stepsAfter = (index: number) => operation.stepCounts.slice(index + 1).reduce((sum, count) => sum + count, 0)
  const finished: Array<PartReport> = []
  for (const [index, part] of partsOf(
    operation,
    blockers.length > 0 ? "check" : isCancelling ? "undo" : "act"
  ).entries()) {
    const report = yield* part
    if (!report.isDone) {
      const shown: PartReport = blockers.length === 0 ? report : { ...pending, steps: report.steps, blockers }
      return { report: shown, stepsLeft: report.steps.length + stepsAfter(index) }
    }
    finished.push(report)
  }
  const inList = isCancelling ? undefined : yield* leaveList(store, operation, all)
  if (inList?.isDone === false) return { report: inList, stepsLeft: 1 }
  // After its last removal, an operation cannot be undone.
  const engines = finished.slice(1)
  const isOut =
    operation.replacement?.name !== operation.node &&
    engines.length > 0 &&
    engines.every(({ presence }) => presence === "removed")
  yield* finish(store, { ...operation, state: isCancelling && !isOut ? "cancelled" : "done" }, isCancelling)
  return undefined
})

/** The drain ends first, so that a crash in between leaves the operation to be finished again. */
const finish = Effect.fnUntraced(function* (store: OperationStore, operation: Operation, wasCancelling: boolean) {
  const { by, drain, node, replacement, state } = operation
  const isAgent = (yield* (yield* Membership).members).some(({ id }) => id === node)
  // A drain by address would empty the next server that gets this address.
  const freesAddress = state === "done" && intentsOf(operation).length > 0 && !isAgent
  const stays = state === "cancelled" || replacement?.name === node
  if (freesAddress || (stays && drain?.wasDrained === false)) yield* undrain(node, by)
  const kept: Operation = freesAddress ? Struct.omit(operation, ["drain"]) : operation
  // A replacement that was cancelled never came.
  yield* store.write(node, wasCancelling && state === "done" ? Struct.omit(kept, ["replacement"]) : kept)
  yield* record(operation, state)
})

/** Lets the node take work again. */
export const undrain = Effect.fnUntraced(function* (node: string, by: string) {
  const { decisions } = yield* Overrides
  yield* Effect.mapError(decisions?.decide({ _tag: "undrain", node, by }) ?? Effect.void, leaderUnavailable)
})

/** Makes a step an event and an audit line. */
export const record = Effect.fnUntraced(function* (operation: Operation, step: string) {
  const { by, node } = operation
  const reason = `${commandOf(operation).replace("coterie ", "")}: ${step}`
  yield* (yield* EventLog).record({ _tag: "notice", notice: "Decommission", member: node, reason })
  yield* Effect.logInfo("a step of an operation", { event: "audit", who: by, change: reason })
})
