/** One step in one group. An agent that holds a replica reads the group and chooses the step; the coordinator passes on what a host must do. */
import type { Membership } from "@coterie/membership"
import { type GroupFacts, replicaName } from "@coterie/rebalancer/replicas"
import { Effect, Random, Result } from "effect"

import { Turns } from "../../drain/Turns.ts"
import type { Task } from "../core/agenda.ts"
import { describeMove } from "../core/describeMove.ts"
import { type GroupPicture, pictureGroup, responds, type Sources } from "../core/picture.ts"
import type { StepResult } from "../core/Track.ts"
import type { StepReply, StepRequest } from "../messages.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { Reports } from "./collectReports.ts"
import { recordStep } from "./recordStep.ts"

export interface StepTools {
  readonly nodes: NodeCalls
  readonly reports: Reports
  readonly token: number | undefined
  /** As of now, with the latest reports. */
  readonly sources: Effect.Effect<Sources, never, Membership>
  readonly onHostFailure: (node: string, problem: string) => Effect.Effect<void>
}

/** Agents that are asked to read a group, one after the other. */
const delegatesMax = 3

export const takeStep = Effect.fnUntraced(function* (task: Task, tools: StepTools) {
  const { group, mayAct } = task
  const { reports } = tools
  const look = Effect.map(tools.sources, (sources) => ({ sources, picture: pictureGroup(group, sources) }))
  yield* Effect.forEach(changingNodes(yield* look), (node) => reports.refresh(node, group), {
    concurrency: "unbounded"
  })
  const { picture, sources } = yield* look
  const token = mayAct ? tools.token : undefined
  const facts = factsOf(task, picture, sources, yield* Random.nextIntBetween(0, 2 ** 32 - 1))
  const reply = yield* Effect.result(
    askDelegates({ group, facts, token }, delegatesOf(picture, sources), tools)
  )
  const outcome = Result.isFailure(reply)
    ? ({ reading: undefined, kind: "Unreadable", summary: reply.failure, ...notDone } as const)
    : { ...reply.success, ...(yield* carryOut(reply.success, task, picture, tools)) }
  if (Result.isSuccess(reply) && outcome.isDone) yield* recordStep(reply.success, task, picture, sources)
  return {
    ...outcome,
    mayAct,
    hadPlan: task.planned !== undefined || task.drop !== undefined,
    moving: (yield* look).picture.intents.map(({ name }) => name)
  } satisfies StepResult
})

const notDone = { isDone: false, failure: undefined }

/** The nodes whose part in the group is changing. Their reports must be newer than the last step. */
const changingNodes = ({ picture, sources }: { picture: GroupPicture; sources: Sources }) =>
  new Set(
    [...picture.intents, ...picture.strays]
      .map(({ node }) => node)
      .filter((node) => responds(sources.nodes.get(node)))
  )

const factsOf = (task: Task, picture: GroupPicture, { nodes }: Sources, suffix: number): GroupFacts => {
  const { admitted, intents, members, replicas, track, voters } = picture
  const { cause, from, to } = task.planned ?? {}
  const concerned = new Set([to, ...[...members, ...replicas, ...intents].map(({ node }) => node)])
  return {
    wanted: task.wanted,
    nodes: [...nodes.values()]
      .filter(({ hasTurn, id }) => hasTurn || concerned.has(id))
      .map(({ hasTurn, id, isDrained, state }) => ({
        id,
        state,
        isDrained,
        hasTurn
      })),
    replicas,
    intents,
    admitted,
    dead: voters.filter(({ isDead }) => isDead).map(({ name }) => name),
    givenUp: track?.givenUp ?? [],
    planned:
      to === undefined || cause === undefined
        ? undefined
        : { from: cause === "dead" ? undefined : from, to, cause, name: replicaName(to, suffix) },
    drop: task.drop
  }
}

/** The leader's agent first, then those of the other voters. */
const delegatesOf = ({ intents, leader, replicas, voters }: GroupPicture, { nodes }: Sources) => {
  const rank = ({ name }: { readonly name: string }) =>
    name === leader ? 0 : voters.some((voter) => voter.name === name && voter.isUp) ? 1 : 2
  const learners = new Set(intents.filter(({ stage }) => stage !== "voter").map(({ name }) => name))
  const able = replicas.filter(
    ({ isRunning, name, node }) => isRunning && !learners.has(name) && responds(nodes.get(node))
  )
  const ranked = able.toSorted((one, other) => rank(one) - rank(other))
  return [...new Set(ranked.map(({ node }) => node))].slice(0, delegatesMax)
}

const askDelegates = Effect.fnUntraced(function* (
  request: StepRequest,
  delegates: ReadonlyArray<string>,
  { nodes }: StepTools
) {
  let first: string | undefined
  for (const node of delegates) {
    const reply = yield* Effect.result(nodes.step(node, request))
    if (Result.isSuccess(reply)) return reply.success
    first ??= `${node} cannot read it: ${messageOf(reply.failure)}`
  }
  return yield* Effect.fail(first ?? "no replica is running on a node that responds")
})

const messageOf = (failure: string | { readonly message: string }) =>
  typeof failure === "string" ? failure : failure.message

const carryOut = Effect.fnUntraced(function* (
  { host, sent }: StepReply,
  { group, planned }: Task,
  picture: GroupPicture,
  { nodes, onHostFailure, reports, token }: StepTools
): Effect.fn.Return<Pick<StepResult, "failure" | "isDone">, never, Turns> {
  if (sent !== undefined)
    return {
      isDone: sent.outcome === "Accepted",
      failure: sent.outcome === "NotYet" ? undefined : sent.detail
    }
  if (host === undefined || token === undefined) return notDone
  const { command, node, order } = host
  const call = nodes.host(node, { token, group, order, command })
  const concerned = [node, ...picture.members.flatMap((member) => member.node ?? [])]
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

/** What `restart` prints while it waits for a move. */
export const movingReplica = (move: Parameters<typeof describeMove>[0]) =>
  `a replica is moving (${describeMove(move)})`
