/**
 * Takes one step in one group. An agent that holds a replica reads the group and chooses the step. If the step needs a
 * host, the coordinator sends the order.
 */
import { Effect, Random, Result } from "effect"

import { messageOf } from "../../../system/attempt.ts"
import { Turns } from "../../drain/Turns.ts"
import { movingReplica } from "../model/core/describeMove.ts"
import { hasUnsettledRecovery, onProbation } from "../model/core/lifecycle/codec.ts"
import { isLeftBehind } from "../model/core/lifecycle/mustStop.ts"
import { describeReason } from "../model/core/lifecycle/Reason.ts"
import type { HostCommand, StepReply, StepRequest } from "../model/nodeCalls.ts"
import type { ClusterStatus } from "../scheduler/core/Round.ts"
import type { Task } from "../scheduler/core/selectTasks.ts"
import { findsDamage } from "../state/core/ClusterState.ts"
import type { StepResult } from "../state/core/GroupProgress.ts"
import { type CoordinatedGroup, damagedVoters, type GroupSnapshot } from "../state/core/groupStatus.ts"
import { hasHostFault } from "../state/core/hostFaults.ts"
import { delegatesOf, distrustedIn, factsOf } from "./core/facts.ts"
import { guarded } from "./core/guards.ts"
import { type GroupTools, refreshNodes, snapshotOf } from "./GroupTools.ts"
import { closeHungPorts, restartHung } from "./hungVoters.ts"
import { recordStep } from "./recordStep.ts"

interface StepTools extends GroupTools {
  readonly onHostFailure: (node: string, problem: string) => Effect.Effect<void>
}

export const takeStep = Effect.fnUntraced(function* (task: Task, tools: StepTools) {
  const { group, mayAct } = task
  const snapshot = snapshotOf(group, tools)
  yield* refreshNodes(group, tools, changingNodes(yield* snapshot))
  yield* tools.records.store(snapshot)
  const { status, cluster } = yield* snapshot
  if (mayAct) yield* stopLeftBehind(status, tools)
  const token = mayAct && status.identity !== undefined ? tools.token : undefined
  const facts = factsOf(task, status, cluster, yield* Random.nextIntBetween(0, 2 ** 32 - 1))
  const reply = yield* Effect.result(readGroup({ group, facts, token }, tools))
  const outcome = Result.isFailure(reply)
    ? ({ reading: undefined, kind: "Unreadable", ...reply.failure, ...notDone } as const)
    : { ...reply.success, ...(yield* carryOut(reply.success, task, { status, cluster }, tools)) }
  if (Result.isSuccess(reply) && outcome.isDone) yield* recordStep(reply.success, task, status, cluster)
  if (Result.isSuccess(reply)) yield* closeHungPorts(reply.success.reading, status, tools)
  if (Result.isSuccess(reply) && mayAct && !outcome.isDone)
    yield* restartHung(reply.success.reading, { status, cluster }, tools)
  const after = (yield* snapshot).status
  return {
    ...outcome,
    // New voters allow the next step at once.
    isDone: outcome.isDone || after.identity?.epoch !== status.identity?.epoch,
    mayAct,
    hadPlan: task.planned !== undefined || task.drop !== undefined,
    moving: after.intents.map(({ name }) => name),
    replicas: status.replicas
  } satisfies StepResult
})

/**
 * Stands in for the result of a step that has thrown. The group's moves stay open, so the time until they are given up
 * keeps running.
 */
export const crashedStep = ({ group, mayAct }: Task, { groups }: ClusterStatus, defect: unknown): StepResult => ({
  ...notDone,
  kind: "Unreadable",
  reading: undefined,
  summary: `the coordinator's step has failed unexpectedly: ${messageOf(defect)}`,
  mayAct,
  hadPlan: false,
  moving: groups.get(group)?.intents.map(({ name }) => name) ?? [],
  replicas: []
})

/** Needs no reading, because the group may be unreadable for as long as these replicas disturb it. */
const stopLeftBehind = (
  { conflicts, group, identity, registered, replicas }: CoordinatedGroup,
  { nodes, reports, token }: StepTools
) =>
  Effect.forEach(
    replicas.filter((replica) => !hasUnsettledRecovery(registered) && isLeftBehind(replica, { conflicts, identity })),
    Effect.fnUntraced(function* ({ name, node }) {
      if (token === undefined || reports.contacts.get(node)?.state !== "responds") return
      const step = `stop ${name}, which the recovery has left behind`
      yield* Effect.logInfo("a step of a group's replicas", { event: "replicas.step", group, step })
      yield* Effect.ignore(nodes.host(node, { token, group, order: { _tag: "Stop", name }, command: [] }))
      yield* reports.refresh(node, group)
    }),
    { concurrency: "unbounded", discard: true }
  )

const notDone = { isDone: false, failure: undefined }

/**
 * The nodes whose part in the group is changing. Their reports must be newer than the last step, and a stray is
 * compared with a member. A step that was just carried out has either left the hosts alone, or ended with the report of
 * the host that it changed.
 */
const changingNodes = (snapshot: GroupSnapshot) => {
  const { intents, progress, strays } = snapshot.status
  const followsStep = progress?.wasDone === true && progress.repeats === 0
  const nodes = [...(followsStep ? [] : intents), ...strays].map(({ node }) => node)
  const member = strays.length > 0 ? delegatesOf(snapshot).slice(0, 1) : []
  return [...nodes, ...member]
}

/** The reply of the first agent whose reading is one of this group. If there is none, it fails as the first agent did. */
export const readGroup = Effect.fnUntraced(function* (request: StepRequest, tools: GroupTools) {
  const snapshot = snapshotOf(request.group, tools)
  let first: Pick<StepResult, "isUnauthorized" | "summary"> | undefined
  for (const node of delegatesOf(yield* snapshot)) {
    const reply = yield* Effect.result(
      Effect.tap(tools.nodes.step(node, request), ({ reading }) =>
        Effect.flatMap(snapshot, (now) => tools.records.confirm(reading, now))
      )
    )
    if (Result.isSuccess(reply)) return rechecked(reply.success, node, yield* snapshot)
    const { failure } = reply
    const isUnauthorized = typeof failure !== "string" && failure._tag === "Unauthorized"
    first ??= { summary: `${node} cannot read it: ${messageOf(failure)}`, isUnauthorized }
  }
  const [conflict] = (yield* snapshot).status.conflicts
  return yield* Effect.fail(
    first ?? {
      summary: conflict ? describeReason(...conflict) : "no replica is running on a node that responds"
    }
  )
})

/** The facts may be older than a quarantine. */
const rechecked = (reply: StepReply, delegate: string, { status, cluster }: GroupSnapshot): StepReply => {
  const distrusted = distrustedIn(status)
  const members = reply.reading.members.map((member) =>
    distrusted.includes(member.name) ? { ...member, answers: false } : member
  )
  const reading = { ...reply.reading, members }
  if (reply.host === undefined || reply.host.order._tag === "Stop") return { ...reply, reading }
  const node = reply.host.node
  const order = reply.host.order
  const evidence = { states: status.states, findsDamage: findsDamage(cluster.nodes.get(delegate)) }
  const { _tag: kind, summary } = guarded({ _tag: "Host", node, order, summary: reply.summary }, evidence)
  return kind === "Host" ? { ...reply, reading } : { reading, kind, summary }
}

const carryOut = Effect.fnUntraced(function* (
  { host, sent }: StepReply,
  { group, planned }: Task,
  { status, cluster }: GroupSnapshot,
  { nodes, onHostFailure, reports, token }: StepTools
): Effect.fn.Return<Pick<StepResult, "failure" | "isDone">, never, Turns> {
  if (sent !== undefined)
    return {
      isDone: sent.outcome === "Accepted",
      failure: sent.outcome === "NotYet" ? undefined : sent.detail
    }
  if (host === undefined || token === undefined) return notDone
  const { command, launch, node, order } = host
  const call = nodes.host(node, {
    token,
    group,
    order,
    command,
    launch,
    tenancy: status.registered?.tenancy,
    spec: specFor(order, { status, cluster })
  })
  const concerned = [node, ...status.members.flatMap((member) => member.node ?? [])]
  const result = yield* Effect.result(
    planned !== undefined && order._tag === "Prepare"
      ? (yield* Turns).guard({ nodes: concerned, what: movingReplica(planned) }, call)
      : call
  )
  yield* reports.refresh(node, group)
  if (order._tag === "Cancel" && order.hostFault !== undefined) yield* onHostFailure(node, order.hostFault)
  if (Result.isSuccess(result)) return { isDone: true, failure: undefined }
  const { failure } = result
  if (typeof failure !== "string")
    return { isDone: false, failure: failure._tag === "InTurn" ? undefined : failure.message }
  yield* onHostFailure(node, failure)
  return { isDone: false, failure }
})

const specFor = (order: HostCommand["order"], { status, cluster }: GroupSnapshot): HostCommand["spec"] => {
  const { registered, replicas } = status
  if (order._tag !== "Prepare" || registered === undefined) return undefined
  const isRebuild =
    damagedVoters(status).some(({ name }) => name === order.replaces) ||
    replicas.some(
      ({ isBroken, name, node }) =>
        name === order.replaces && isBroken === true && !hasHostFault(cluster.nodes.get(node))
    )
  const spec = { id: registered.id, profile: registered.profile }
  return isRebuild ? onProbation(spec) : spec
}
