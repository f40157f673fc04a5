import type { MembersReading } from "@coterie/election"
import { nextReplicaStep, type ReplicaStep } from "@coterie/rebalancer/replicas"
/**
 * Takes one step in one group, at an agent that holds a replica. The same process reads the group, chooses the step and makes the change, without a
 * pause between them.
 */
import { Effect } from "effect"

import { delegate } from "../../../runtime/peers/delegate.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { sendChange } from "../../groups/sendChange.ts"
import { stepCall, type StepReply, type StepRequest } from "../model/nodeCalls.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import { findFaults } from "./findFaults.ts"
import { commandFor, unlessDiffering, unlessOpening } from "./launchReplica.ts"

/** Fails with a sentence if the group cannot be read, or the coordinator was deposed. */
const stepInGroup = Effect.fnUntraced(function* (
  request: StepRequest,
  node: LocalNode
): Effect.fn.Return<StepReply, string> {
  const { facts, group, token } = request
  const { store, observer } = node
  const { damaged, step, view } = yield* chooseStep(request, node)
  const { leader, members } = view.reading
  const damageOf = (name: string) => damaged?.find((one) => one.name === name)?.why
  const reply = {
    reading: {
      leader: members.find(({ id }) => id === leader)?.name,
      members: members.map((member) => Object.assign({ damage: damageOf(member.name) }, member))
    },
    kind: step._tag,
    summary: step.summary
  }
  if (token === undefined) return reply
  if (step._tag === "Host")
    return { ...reply, host: { ...step, ...(yield* commandFor(step.order, facts, view)) } }
  if (step._tag !== "Change") return reply
  const { change } = step
  const fence = store.admit(token, ({ admitted }) => {
    if (change._tag !== "Admit") return {}
    const { name, peerAddress } = change.newcomer
    return { admitted: [...admitted.filter((one) => one.group !== group), { group, name, peerAddress }] }
  })
  const sent = yield* sendChange(view, { group, change, fence, cause }, observer)
  const member = "member" in change ? change.member : undefined
  return { ...reply, sent: { ...sent, change: change._tag, member } }
})

const cause = { kind: "replicas", reason: "the old leader's replica is being removed" }

/** The diagnosis loads the members, so only a step that trusts their data asks for it. That takes a while, so the group is then read again. */
const chooseStep = Effect.fnUntraced(function* (
  { facts, group, inspects, token }: StepRequest,
  { engine }: LocalNode
) {
  const driver = yield* Effect.mapError(engine.members, ({ message }) => message)
  if (driver === undefined) return yield* Effect.fail("its engine cannot change members")
  const read = Effect.mapError(driver.read(group), ({ reason }) => reason.message)
  const first = yield* read
  const step = yield* unlessOpening(nextReplicaStep(facts, first.reading), facts, first)
  const isNeeded = inspects === true || (token !== undefined && trustsData(step, first.reading))
  const faults = isNeeded ? yield* findFaults(engine, first.reading, facts.distrusted) : undefined
  if (faults === undefined) return { view: first, step, damaged: undefined }
  if (typeof faults === "string") {
    if (inspects === true) return yield* Effect.fail(faults)
    const summary = `waiting to ${step.summary}, because ${faults}`
    return { view: first, step: { _tag: "Blocked", summary } satisfies ReplicaStep, damaged: undefined }
  }
  const view = yield* read
  const next = yield* unlessOpening(nextReplicaStep({ ...facts, ...faults }, view.reading), facts, view)
  const checked = unlessDiffering(next, facts, view, faults.differing)
  // The inspection must come after the catch-up that a step relies on.
  const isCovered = !trustsData(checked, view.reading) || isAsCurrent(first.reading, view.reading)
  const again = { _tag: "Wait", summary: "waiting for the next reading" } satisfies ReplicaStep
  return {
    view,
    step: isCovered || checked.summary === step.summary ? checked : again,
    damaged: faults.damaged
  }
})

const isAsCurrent = (before: MembersReading, after: MembersReading): boolean =>
  after.members.every(
    ({ id, isCaughtUp }) => !isCaughtUp || before.members.some((one) => one.id === id && one.isCaughtUp)
  )

/** Whether the step gives a vote or the leadership, or gives up a replica that works. */
const trustsData = (step: ReplicaStep, { members }: MembersReading): boolean => {
  if (step._tag === "Host") return step.order._tag === "StopLearner" || step.order._tag === "Destroy"
  if (step._tag !== "Change") return false
  const { change } = step
  return change._tag === "Remove"
    ? members.some(({ answers, id, isVoter }) => id === change.member && isVoter && answers)
    : change._tag !== "Admit"
}

export type StepAt = Effect.Success<ReturnType<typeof serveSteps>>

/** Serves until the scope closes. Returns the function that has any agent take a step. */
export const serveSteps = Effect.fnUntraced(function* (node: LocalNode) {
  const mayAct = Effect.asVoid((yield* Overrides).required)
  return yield* delegate(stepCall, (request) =>
    Effect.andThen(request.token === undefined ? Effect.void : mayAct, bounded(stepInGroup(request, node)))
  )
})

/** A step ends before its caller's timeout, so that it sends no change after another agent has taken over. A custom driver may also throw. */
const bounded = <A>(step: Effect.Effect<A, string>) =>
  step.pipe(
    Effect.catchDefect((defect) => Effect.fail(String(defect))),
    Effect.timeoutOrElse({
      duration: "18 seconds",
      orElse: () => Effect.fail("the engine did not respond within 18 s")
    })
  )
