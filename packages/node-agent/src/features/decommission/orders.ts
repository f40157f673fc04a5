/** What operators order, carried out by the agent that leads: to begin, to cancel, to take back. */
import { Effect } from "effect"

import { NotThere } from "../../api/problems.ts"
import type { Consent } from "../../engines/MemberRemover.ts"
import {
  changesMembers,
  commandOf,
  hasLeft,
  isUnderWay,
  type Operation,
  serversOf
} from "../drain/intents/Operation.ts"
import type { Turn } from "../drain/intents/Turn.ts"
import { record, undrain } from "./advance.ts"
import { DecommissionRefused } from "./api.ts"
import { blankProgress, checkOperation } from "./checkOperation.ts"
import { describeBlockers } from "./cli/describeProgress.ts"
import { MemberDrivers } from "./MemberDrivers.ts"
import { planAgents, voteHandover } from "./newAgent.ts"
import type { OperationStore } from "./OperationStore.ts"
import { resolveNode } from "./resolveNode.ts"
import type { DecommissionRequest, Progress } from "./responses.ts"

/** Whom an order is about, and who gave it. */
export interface Order {
  readonly node: string
  readonly by: string
}

const refuse = (detail: string) => new DecommissionRefused({ detail })

const refuseIfBlocked = (plan: Progress) =>
  plan.blockers.length === 0
    ? Effect.void
    : Effect.fail(
        refuse([`${plan.member} cannot be taken out now; nothing was changed`, ...describeBlockers(plan)].join("\n"))
      )

/**
 * Checks the request and stores it. Returns the plan; undefined when the request repeats an operation that is stored
 * already.
 */
export const begin = Effect.fnUntraced(function* (
  store: OperationStore,
  { by, node }: Order,
  request: DecommissionRequest
) {
  const all = yield* store.read
  const running = all.find(isUnderWay)
  if (running !== undefined) return yield* repeat(store, running, { ...request, node, by })
  const { acceptsLoss, acceptsUnchecked, allowsFewer, dryRun, isDead, replacement } = request
  const stored = all.find((other) => other.node === node && other.state === "done")
  if (replacement !== undefined && stored?.replacement?.name === replacement.name && hasLeft(stored)) return undefined
  const earlier = stored !== undefined && hasLeft(stored) ? stored : undefined
  const survey = yield* (yield* MemberDrivers).groups.survey
  const handover = yield* voteHandover(node, replacement)
  const passesVote = handover === "byAppointment"
  const found = yield* resolveNode({ ...request, node, earlier, passesVote }, survey)
  if (earlier !== undefined && found.isEmpty) return undefined
  const consent = { isDead, allowsFewer, acceptsLoss, acceptsUnchecked }
  const wanted = { node, by, consent, ...found.parts, ...(replacement && { replacement }), stepCounts: [] }
  const { operation, plan: checked } = yield* checkOperation(
    { ...wanted, ...(yield* planAgents(wanted, handover)), state: "running" },
    { all, survey, unresolved: found.blockers }
  )
  // Read last, since the check takes seconds. A restart in turn looks for operations before each command.
  const plan = {
    ...checked,
    blockers: [...restartBlockers(yield* store.restart.read, node), ...checked.blockers]
  }
  if (dryRun === true) return plan
  yield* refuseIfBlocked(plan)
  yield* store.write(node, operation)
  yield* record(operation, "begun")
  return plan
})

/**
 * The check counts on a node that a restart is about to stop. Where a restart has given up, that node itself may be
 * taken out.
 */
const restartBlockers = (turn: Turn | null, node: string): Progress["blockers"] => {
  if (turn?.isRunning === true) return [{ problem: `${turn.by} is restarting nodes`, remedy: "wait for that" }]
  const started = turn?.progress.started
  if (started === undefined || [started.node, started.agent].includes(node)) return []
  const problem = `a restart stopped at ${started.node}, which may still go down`
  return [{ problem, remedy: "finish the restart, or run coterie restart --cancel" }]
}

/** The same command again shows the operation, and may allow more than it did. */
const repeat = Effect.fnUntraced(function* (
  store: OperationStore,
  running: Operation,
  request: DecommissionRequest & Order
) {
  if (running.state === "cancelling")
    return yield* refuse(
      `${commandOf(running)} is being cancelled; wait, or give that up with coterie recommission ${running.node}`
    )
  if (!isSame(running, request))
    return yield* refuse(
      `another operation is under way: ${commandOf(running)}; wait for it, or add --cancel to that command`
    )
  const more = (["isDead", "allowsFewer", "acceptsLoss", "acceptsUnchecked"] as const).filter(
    (key) => request[key] === true && running.consent[key] !== true
  )
  if (more.length === 0) return undefined
  const consent: Consent = { ...running.consent, ...Object.fromEntries(more.map((key) => [key, true])) }
  const survey = yield* (yield* MemberDrivers).groups.survey
  const { plan } = yield* checkOperation({ ...running, consent }, { all: yield* store.read, survey })
  if (request.dryRun === true) return plan
  yield* refuseIfBlocked(plan)
  yield* store.write(running.node, { ...running, consent, by: request.by })
  return undefined
})

/** What a repeat leaves out stays as it was. */
const isSame = (operation: Operation, request: DecommissionRequest & Order): boolean =>
  operation.node === request.node &&
  operation.replacement?.name === request.replacement?.name &&
  (request.wholeShard !== true || serversOf(operation)?.isWholeShard === true) &&
  (["host", "peerPort", "clientPort"] as const).every(
    (key) => request.replacement?.[key] === undefined || request.replacement[key] === operation.replacement?.[key]
  )

/** Turns the operation round. No step of the original is sent after this returns. */
export const cancel = Effect.fnUntraced(function* (store: OperationStore, { by, node }: Order) {
  const operation = yield* find(store, node)
  if (operation.state === "done")
    return yield* refuse(
      `${commandOf(operation)} is done; coterie recommission ${node} takes the decision back, but adds no member`
    )
  if (operation.state !== "running") return
  yield* store.write(node, { ...operation, state: "cancelling", by })
  yield* record({ ...operation, by }, "cancelling")
})

/**
 * Forgets a finished decommission, and ends its drain. Also the way out of a cancel that cannot end, as its engine is
 * gone.
 */
export const recommission = Effect.fnUntraced(function* (store: OperationStore, { by, node }: Order) {
  const operation = yield* find(store, node)
  if (operation.state === "running")
    return yield* refuse(`${commandOf(operation)} is under way; add --cancel to that command`)
  if (!hasLeft(operation) && operation.state !== "cancelling")
    return yield* new NotThere({ detail: `${node} is not decommissioned` })
  yield* undrain(node, by)
  yield* store.write(node)
  yield* record({ ...operation, by }, "taken back")
  const wasMember = changesMembers(operation)
  const followUps = wasMember
    ? [`if the engine on ${node} is to be a member again, join it to its cluster: recommission adds no member`]
    : []
  return { ...blankProgress({ ...operation, state: "cancelled" }), followUps }
})

/** Fails with `NotThere` when the node has no operation. */
export const find = Effect.fnUntraced(function* (store: OperationStore, node: string) {
  const operation = (yield* store.read).find((other) => other.node === node)
  return (
    operation ??
    (yield* new NotThere({
      detail: `${node} is not being decommissioned or replaced; coterie decommission lists the operations`
    }))
  )
})
