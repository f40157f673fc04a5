/**
 * Takes one step in one group, at an agent that holds one of its replicas.
 *
 * A step is safe only for the reading from which it was chosen. Say a group moves a replica from n3 to n4. The
 * coordinator sees that n4 votes, decides to remove n3, and stalls for a minute, in which n4 dies. The late removal
 * would leave n1 and n2 without a voter to spare. So the coordinator sends no change of members. It sends what it knows
 * and plans (`facts`), and this agent reads, chooses and changes in one call:
 *
 * 1. It reads the group, and `nextReplicaStep` of the rebalancer chooses a step. If the voters are not those that the
 *    coordinator has confirmed, it makes no change. `core/guards.ts` may also turn the step into a wait.
 * 2. A step that gives a vote or the leadership, removes a working voter, or deletes data relies on the members' data.
 *    An inspection loads the members, so it runs only then, or on request. It takes a while, so the agent reads and
 *    chooses again. If the inspection fails, the step waits.
 * 3. It gives a change of members to its own executor. The fence stores the coordinator's fencing token, and fails if
 *    this node has seen a later one.
 * 4. It returns an order for a host, such as a start or a deletion, to the coordinator. `takeStep.ts` checks the
 *    reading against the group's identity, applies the guards again, and sends the order. `node/hostCommands.ts`
 *    ignores an order that is out of date.
 *
 * A request without a token only reads, and says what the step would be. A call makes at most one change, and times out
 * before its caller does, so that it sends nothing after the coordinator has turned to another agent. No step relies on
 * the result of the last one: the next reading and the nodes' records show how far a move has come, so any coordinator
 * can continue it.
 */
import type { MembersReading, MembersView, Newcomer } from "@coterie/election"
import {
  type GroupFacts,
  type HostedReplica,
  type HostOrder,
  nextReplicaStep,
  type ReplicaStep
} from "@coterie/rebalancer/replicas"
import { Effect } from "effect"

import { Failed, fromSentence, Refused, type ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import { delegate } from "../../../peers/delegate.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { InspectingNode } from "../health/Inspector.ts"
import { type MarkKind, markOf } from "../model/core/marks.ts"
import { type HostCommand, stepCall, type StepFailure, type StepReply, type StepRequest } from "../model/nodeCalls.ts"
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
  const { executor, store } = node
  const { faults, step, view } = yield* chooseStep(request, node)
  const { leader, members } = view.reading
  const damageOf = (name: string) => faults?.damaged.find((one) => one.name === name)?.why
  const reply = {
    reading: {
      leader: members.find(({ id }) => id === leader)?.name,
      members: members.map((member) => Object.assign({ damage: damageOf(member.name) }, member))
    },
    kind: step._tag,
    summary: step.summary
  }
  if (token === undefined) return reply
  if (step._tag === "Host") return { ...reply, host: { ...step, ...(yield* commandFor(step.order, facts, view)) } }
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
  // Any sound voter is better than a leader that is distrusted.
  const isDistrusted = facts.distrusted?.includes(reply.reading.leader ?? "") === true
  const read = Effect.succeed(isDistrusted ? undefined : faults?.found)
  // No operator is there to accept an unread fact, and `core/guards.ts` has judged the inspection.
  const order = { group, change, fence, cause, read, acceptsUnchecked: true }
  const { _tag: outcome, ...said } = yield* executor.changeMembers(view, order)
  const member = "member" in change ? change.member : undefined
  return { ...reply, sent: { outcome, ...said, change: change._tag, member } }
})

const cause = { kind: "replicas", reason: "the old leader's replica is being removed" }

const chooseStep = Effect.fnUntraced(function* ({ facts, group, inspects, token }: StepRequest, node: InspectingNode) {
  const driver = yield* fromSentence(node.engine.members)
  if (driver === undefined) return yield* new Refused({ message: "its engine cannot change members" })
  const read = Effect.mapError(driver.read(group), ({ reason: { _tag, message } }): StepError =>
    _tag === "Unauthorized" ? { _tag, message } : new Failed({ message })
  )
  const first = yield* read
  const proposed =
    noteOfChange(facts, first.reading) ?? handOverIfDiscarded(nextReplicaStep(facts, first.reading), facts, first, node)
  const step = guarded(proposed, {
    isOpening: yield* restartsOpening(proposed, facts, first),
    ...doubtsAbout(proposed, facts, first, node)
  })
  const needsInspection = inspects === true || (token !== undefined && trustsData(step, first.reading))
  const faults = needsInspection ? yield* findFaults(node, first.reading, facts.distrusted) : undefined
  if (typeof faults === "string" && inspects === true) return yield* new Failed({ message: faults })
  if (typeof faults !== "object")
    return { view: first, step: guarded(step, { inspectionFailure: faults }), faults: undefined }
  const view = yield* read
  const informed = { ...facts, ...faults }
  const next = handOverIfDiscarded(nextReplicaStep(informed, view.reading), informed, view, node)
  const inspection = { ...faults, facts, cause: step, before: first.reading, after: view.reading }
  const isOpening = yield* restartsOpening(next, facts, view)
  return {
    view,
    step: guarded(next, { isOpening, inspection, ...doubtsAbout(next, facts, view, node) }),
    faults
  }
})

/**
 * After a change of the voters, every step waits until the coordinator has confirmed them. It does that with this very
 * reading, before it sends an order. So an order that only notes the change needs no reading of its own.
 */
const noteOfChange = (facts: Facts, reading: MembersReading): ReplicaStep | undefined => {
  const voters = reading.members.flatMap(({ isVoter, name }) => (isVoter ? name : []))
  const confirmed = new Set(facts.confirmedVoters ?? voters)
  if (confirmed.symmetricDifference(new Set(voters)).size === 0) return undefined
  const step = nextReplicaStep({ ...facts, confirmedVoters: voters }, reading)
  if (step._tag !== "Host") return undefined
  const { _tag, name } = step.order
  // The intent protects a new replica until the nodes have stored a membership that lists it.
  return _tag === "NoteVote" || (_tag === "Finish" && confirmed.has(name)) ? step : undefined
}

const doubtsAbout = (step: ReplicaStep, facts: Facts, view: MembersView, node: InspectingNode) => {
  const { group, members } = view.reading
  const leaving = members.find(({ id, name }) =>
    step._tag === "Host"
      ? step.order._tag === "Prepare" && step.order.replaces === name
      : step._tag === "Change" && step.change._tag === "Remove" && step.change.member === id
  )
  const isTrustedVoter =
    leaving?.isVoter === true && leaving.answers && facts.distrusted?.includes(leaving.name) !== true
  const has = (kind: MarkKind) => markOf(node.marks.current(), { group, name: leaving?.name ?? "" }, kind)
  return {
    unsoundLeader: unsoundLeaderOf(step, facts, view, node),
    differingVoter: isTrustedVoter && has("damaged") === undefined ? has("differs") : undefined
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
  if (name === undefined || (distrusted.includes(name) && step._tag === "Host" && step.order._tag === "Prepare"))
    return undefined
  if (markOf(marks.current(), { group, name })) return `${name} is damaged`
  return (
    markOf(marks.current(), { group, name }, "differs") &&
    `${name} differs from other voters; if its data is right, run coterie group clear-mark ${group} ${name}`
  )
}

/**
 * A discarded voter counts again while its group needs it for a majority (`leavingOf`), so it may still lead. A new
 * replica would get its data from that leader. So every order for a host waits until a fit voter has taken over.
 */
const handOverIfDiscarded = (
  step: ReplicaStep,
  facts: Facts & Pick<GroupFacts, "mayNotLead">,
  { reading }: MembersView,
  { marks, store }: InspectingNode
): ReplicaStep => {
  const discarded = new Set(
    (store.records().records ?? []).flatMap(({ group, identity }) =>
      group === reading.group ? (identity?.discarded ?? []) : []
    )
  )
  const leader = reading.members.find(({ id }) => id === reading.leader)?.name ?? ""
  if (step._tag !== "Host" || !discarded.has(leader) || facts.distrusted?.includes(leader) === true) return step
  const isFit = (name: string) =>
    !discarded.has(name) &&
    (["damaged", "differs"] as const).every((kind) => !markOf(marks.current(), { group: reading.group, name }, kind)) &&
    !facts.nodes.some(
      ({ hasTurn, id }) => hasTurn && facts.replicas.some((one) => one.name === name && one.node === id)
    )
  const fit = reading.members.filter(({ isCaughtUp, isVoter, name }) => isVoter && isCaughtUp && isFit(name))
  const successor = fit.find(({ name }) => facts.mayNotLead?.some((one) => one.name === name) !== true) ?? fit[0]
  return successor === undefined
    ? { _tag: "Wait", summary: `waiting for a voter that can take over from the discarded ${leader}` }
    : {
        _tag: "Change",
        change: { _tag: "TransferLeadership", member: successor.id },
        summary: `hand leadership to ${successor.name}`
      }
}

export type StepAt = Effect.Success<ReturnType<typeof serveSteps>>

/** Serves until the scope closes. Returns the function that has any agent take a step. */
export const serveSteps = Effect.fnUntraced(function* (node: InspectingNode, closePort?: ClosePort) {
  const mayAct = Effect.asVoid((yield* Overrides).required)
  return yield* delegate(stepCall, (request) =>
    Effect.andThen(request.token === undefined ? Effect.void : mayAct, bounded(stepInGroup(request, node, closePort)))
  )
})

/** `stepCall` times out after 20 s. A custom driver may throw, which fails only this step. */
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

/** The node prefers `launch`, to which it adds the copied flags. */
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
  // An admitted learner gets its name only once it has run. A node that joins by itself may refuse a flag after its join.
  const { joinsAs, members } = view.reading
  const hasRun = joinsAs === "learner" && members.some(({ name }) => name === order.name)
  return { command: launch.command, launch: { ...launch, hasRun } }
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
