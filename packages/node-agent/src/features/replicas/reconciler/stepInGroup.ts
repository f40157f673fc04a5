/**
 * Takes one step in one group, at an agent that holds a replica. The same process reads the group, chooses the step and makes the change, without a
 * pause between them.
 */
import type { MembersView, Newcomer } from "@coterie/election"
import {
  type HostedReplica,
  type HostOrder,
  nextReplicaStep,
  type ReplicaStep
} from "@coterie/rebalancer/replicas"
import { Effect } from "effect"

import { delegate } from "../../../runtime/peers/delegate.ts"
import { Failed, fromSentence, Refused, type ReplicaFailure } from "../../../runtime/replicaFailure.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { sendChange } from "../../groups/sendChange.ts"
import type { InspectingNode } from "../health/Inspector.ts"
import { type MarkKind, markOf } from "../model/core/marks.ts"
import {
  type HostCommand,
  stepCall,
  type StepFailure,
  type StepReply,
  type StepRequest
} from "../model/nodeCalls.ts"
import { withFlags } from "../node/core/settings.ts"
import { guarded, trustsData } from "./core/guards.ts"
import { findFaults } from "./findFaults.ts"
import type { ClosePort } from "./servePorts.ts"

type StepError = Exclude<StepFailure, string> | ReplicaFailure

/** Fails if the group cannot be read, or the coordinator was deposed. */
const stepInGroup = Effect.fnUntraced(function* (
  request: StepRequest,
  node: InspectingNode,
  closePort: ClosePort | undefined
): Effect.fn.Return<StepReply, StepError> {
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
  if (closePort !== undefined && change._tag === "Remove") {
    const leaving = members.find(({ answers, id }) => answers && id === change.member)
    for (const { name, node: at } of facts.replicas)
      if (name === leaving?.name) yield* closePort(at, { group, name, token })
  }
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
  { acceptsTypedErrors, facts, group, inspects, token }: StepRequest,
  node: InspectingNode
) {
  const driver = yield* fromSentence(node.engine.members)
  if (driver === undefined) return yield* new Refused({ message: "its engine cannot change members" })
  const read = Effect.mapError(driver.read(group), ({ reason: { _tag, message } }): StepError =>
    _tag === "Unauthorized" && acceptsTypedErrors === true ? { _tag, message } : new Failed({ message })
  )
  const first = yield* read
  const proposed = afterDiscard(nextReplicaStep(facts, first.reading), facts, first, node)
  const step = guarded(proposed, {
    isOpening: yield* restartsOpening(proposed, facts, first),
    ...doubtsAbout(proposed, facts, first, node)
  })
  const isNeeded = inspects === true || (token !== undefined && trustsData(step, first.reading))
  const faults = isNeeded ? yield* findFaults(node, first.reading, facts.distrusted) : undefined
  if (typeof faults === "string" && inspects === true) return yield* new Failed({ message: faults })
  if (typeof faults !== "object")
    return { view: first, step: guarded(step, { inspectionFailure: faults }), damaged: undefined }
  const view = yield* read
  const next = afterDiscard(nextReplicaStep({ ...facts, ...faults }, view.reading), facts, view, node)
  const inspection = { ...faults, facts, cause: step, before: first.reading, after: view.reading }
  const isOpening = yield* restartsOpening(next, facts, view)
  return {
    view,
    step: guarded(next, { isOpening, inspection, ...doubtsAbout(next, facts, view, node) }),
    damaged: faults.damaged
  }
})

const doubtsAbout = (step: ReplicaStep, facts: Facts, view: MembersView, node: InspectingNode) => {
  const { group, members } = view.reading
  const leaving = members.find(({ id, name }) =>
    step._tag === "Host"
      ? step.order._tag === "Prepare" && step.order.replaces === name
      : step._tag === "Change" && step.change._tag === "Remove" && step.change.member === id
  )
  const isKept =
    leaving?.isVoter === true && leaving.answers && facts.distrusted?.includes(leaving.name) !== true
  const has = (kind: MarkKind) => markOf(node.marks.current(), { group, name: leaving?.name ?? "" }, kind)
  return {
    unsoundLeader: unsoundLeaderOf(step, facts, view, node),
    differingVoter: isKept && has("damaged") === undefined ? has("differs") : undefined
  }
}

const unsoundLeaderOf = (
  step: ReplicaStep,
  { distrusted = [] }: Facts,
  { reading: { group, leader, members } }: MembersView,
  { marks }: InspectingNode
) => {
  const name = members.find(({ id }) => id === leader)?.name
  // A discarded leader hands over once its successor has a place, and before that is started.
  if (
    name === undefined ||
    (distrusted.includes(name) && step._tag === "Host" && step.order._tag === "Prepare")
  )
    return undefined
  if (markOf(marks.current(), { group, name })) return `${name} is damaged`
  return (
    markOf(marks.current(), { group, name }, "differs") &&
    `${name} differs from other voters; if its data is right, run coterie group clear-mark ${group} ${name}`
  )
}

/** A discarded voter counts again while its group needs it for a majority; see `leavingOf`. Even then, no new replica may be copied from it. */
const afterDiscard = (
  step: ReplicaStep,
  facts: Facts,
  { reading }: MembersView,
  { marks, store }: InspectingNode
): ReplicaStep => {
  const discarded = new Set(
    (store.records().records ?? []).flatMap(({ group, identity }) =>
      group === reading.group ? (identity?.discarded ?? []) : []
    )
  )
  const leader = reading.members.find(({ id }) => id === reading.leader)?.name ?? ""
  if (step._tag !== "Host" || !discarded.has(leader) || facts.distrusted?.includes(leader) === true)
    return step
  const isFit = (name: string) =>
    !discarded.has(name) &&
    (["damaged", "differs"] as const).every(
      (kind) => !markOf(marks.current(), { group: reading.group, name }, kind)
    ) &&
    !facts.nodes.some(
      ({ hasTurn, id }) => hasTurn && facts.replicas.some((one) => one.name === name && one.node === id)
    )
  const heir = reading.members.find(({ isCaughtUp, isVoter, name }) => isVoter && isCaughtUp && isFit(name))
  return heir === undefined
    ? { _tag: "Wait", summary: `waiting for a voter that can take over from the discarded ${leader}` }
    : {
        _tag: "Change",
        change: { _tag: "TransferLeadership", member: heir.id },
        summary: `hand leadership to ${heir.name}`
      }
}

export type StepAt = Effect.Success<ReturnType<typeof serveSteps>>

/** Serves until the scope closes. Returns the function that has any agent take a step. */
export const serveSteps = Effect.fnUntraced(function* (node: InspectingNode, closePort?: ClosePort) {
  const mayAct = Effect.asVoid((yield* Overrides).required)
  return yield* delegate(stepCall, (request) =>
    Effect.andThen(
      request.token === undefined ? Effect.void : mayAct,
      bounded(stepInGroup(request, node, closePort))
    )
  )
})

/** A step ends before its caller's timeout, so that it sends no change after another agent has taken over. A custom driver may also throw. */
const bounded = <A>(step: Effect.Effect<A, StepError>) =>
  step.pipe(
    Effect.catchDefect((defect) => Effect.fail(new Failed({ message: String(defect) }))),
    Effect.timeoutOrElse({
      duration: "18 seconds",
      orElse: () => Effect.fail(new Failed({ message: "the engine did not respond within 18 s" }))
    }),
    Effect.mapError((error): StepFailure => (error._tag === "Unauthorized" ? error : error.message))
  )

type Facts = StepRequest["facts"]

const newcomerOf = ({ name, peerAddress, url }: HostedReplica): Newcomer => ({
  name,
  peerAddress,
  clientAddress: url.replace(/^\w+:\/\//, "").replace(/\/$/, "")
})

/** Agents of earlier releases run `command`. They cannot fall back if the engine refuses a flag, so it has only the basic ones. */
const commandFor = Effect.fnUntraced(function* (
  order: HostOrder,
  { replicas }: Facts,
  view: MembersView
): Effect.fn.Return<Pick<HostCommand, "command" | "launch">> {
  const replica = replicas.find(({ name }) => name === order.name)
  if (order._tag !== "Start" || replica === undefined) return { command: [] }
  const newcomer = newcomerOf(replica)
  if (view.replicaCommand === undefined) return { command: view.startCommand(newcomer, order.role).command }
  const launch = yield* view.replicaCommand(newcomer, order.role)
  const basic = { flags: launch.flags?.filter(({ kind }) => kind === "basic"), refused: [] }
  // An admitted learner gets its name only once it has run. A node that joins by itself may refuse a flag after its join.
  const { joinsAs, members } = view.reading
  const hasRun = joinsAs === "learner" && members.some(({ name }) => name === order.name)
  return { command: withFlags(launch.command, basic, order.role), launch: { ...launch, hasRun } }
})

/** Whether the step would restart a replica that is still opening its data. */
const restartsOpening = Effect.fnUntraced(function* (
  step: ReplicaStep,
  { intents, replicas }: Facts,
  view: MembersView
) {
  if (step._tag !== "Host" || step.order._tag !== "Start") return false
  const { name, role } = step.order
  const replica = replicas.find((one) => one.name === name && one.isRunning)
  if (replica === undefined || !intents.some((one) => one.name === name && one.stage === role)) return false
  return !(yield* view.isOpen?.(newcomerOf(replica)) ?? Effect.succeed(false))
})
