/** Takes one step in one group. An agent that holds a replica reads the group and chooses the step. If the step needs a host, the coordinator sends the order. */
import type { Membership } from "@coterie/membership"
import { type GroupFacts, replicaName } from "@coterie/rebalancer/replicas"
import { Effect, Random, Result } from "effect"

import { Turns } from "../../drain/Turns.ts"
import { groupThatLists } from "../core/addresses.ts"
import type { Task } from "../core/agenda.ts"
import { describeMove } from "../core/describeMove.ts"
import { excessOf, sizeOf } from "../core/diskRoom.ts"
import { votersKnownTo } from "../core/doubts.ts"
import { idOfVoters } from "../core/followListing.ts"
import { mustStop } from "../core/identify.ts"
import { type GroupPicture, pictureGroup } from "../core/picture.ts"
import { responds, type Sources } from "../core/Sources.ts"
import type { StepResult } from "../core/Track.ts"
import type { HostRequest, StepReply, StepRequest } from "../messages.ts"
import type { Look } from "./keepRecords.ts"
import { recordStep } from "./recordStep.ts"
import type { GroupTools } from "./Term.ts"

interface StepTools extends GroupTools {
  readonly onHostFailure: (node: string, problem: string) => Effect.Effect<void>
}

export const lookAt = (group: string, tools: GroupTools): Effect.Effect<Look, never, Membership> =>
  Effect.map(tools.sources, (sources) => ({ sources, picture: pictureGroup(group, sources) }))

/** Agents that are asked to read a group, one after the other. */
const delegatesMax = 3

export const takeStep = Effect.fnUntraced(function* (task: Task, tools: StepTools) {
  const { group, mayAct } = task
  const look = lookAt(group, tools)
  yield* Effect.forEach(changingNodes(yield* look), (node) => tools.reports.refresh(node, group), {
    concurrency: "unbounded"
  })
  yield* tools.records.store(yield* look)
  const { picture, sources } = yield* look
  if (mayAct) yield* stopVoided(picture, tools)
  const token = mayAct && picture.identity !== undefined ? tools.token : undefined
  const facts = factsOf(task, picture, sources, yield* Random.nextIntBetween(0, 2 ** 32 - 1))
  const reply = yield* Effect.result(readGroup({ group, facts, token }, tools))
  const outcome = Result.isFailure(reply)
    ? ({ reading: undefined, kind: "Unreadable", summary: reply.failure, ...notDone } as const)
    : { ...reply.success, ...(yield* carryOut(reply.success, task, picture, tools)) }
  if (Result.isSuccess(reply) && outcome.isDone) yield* recordStep(reply.success, task, picture, sources)
  const after = (yield* look).picture
  return {
    ...outcome,
    // New voters allow the next step at once.
    isDone: outcome.isDone || after.identity?.epoch !== picture.identity?.epoch,
    mayAct,
    hadPlan: task.planned !== undefined || task.drop !== undefined,
    moving: after.intents.map(({ name }) => name),
    replicas: picture.replicas
  } satisfies StepResult
})

/** Needs no reading, because the group may be unreadable for as long as these replicas disturb it. */
const stopVoided = (
  { entry, group, identity, replicas }: GroupPicture,
  { nodes, reports, token }: StepTools
) =>
  Effect.forEach(
    replicas.filter((replica) => mustStop(replica, identity, entry)),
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

/** The nodes whose part in the group is changing. Their reports must be newer than the last step, and a stray is compared with a member. */
const changingNodes = (look: Look) => {
  const { intents, strays } = look.picture
  const nodes = [...intents, ...strays].map(({ node }) => node)
  const member = strays.length > 0 ? delegatesOf(look).slice(0, 1) : []
  return new Set([...nodes, ...member].filter((node) => responds(look.sources.nodes.get(node))))
}

const distrustedIn = ({ doubts, identity }: GroupPicture) => [
  ...doubts.keys(),
  ...(identity?.discarded ?? [])
]

/** The step never sees a replica that must keep its data, so that not even an agent of an earlier release can touch it. */
const replicasFor = (picture: GroupPicture, sources: Sources): GroupFacts["replicas"] => {
  const { doubts, identity, intents, kept, replicas } = picture
  return replicas.flatMap((reported) => {
    const { name } = reported
    // The chain knows no removal from before its first link, but the replica still lists itself.
    const wasMember =
      identity?.removed.some((one) => one.name === name) === true || votersKnownTo(reported)?.includes(name)
    // A cancelled replica that keeps crashing looks stopped, and still needs its `Retire`.
    const needsStop = reported.mayRun === true && picture.strays.includes(reported)
    const replica = { ...reported, wasMember, isRetired: reported.isRetired && !needsStop }
    // An operator has given it up, whichever leader it follows.
    if (identity?.discarded.includes(name) === true) return [{ ...replica, follows: undefined }]
    if (kept.has(name) || doubts.has(name)) return []
    const isNew = intents.some((intent) => intent.name === name && intent.stage === "prepared")
    return [isNew ? { ...replica, addressListedBy: groupThatLists(replica, sources) } : replica]
  })
}

export const factsOf = (task: Task, picture: GroupPicture, sources: Sources, suffix: number): GroupFacts => {
  const { admitted, identity, intents, members, replicas, track, voters } = picture
  const { cause, from, to } = task.planned ?? {}
  const concerned = new Set([to, ...[...members, ...replicas, ...intents].map(({ node }) => node)])
  const distrusted = distrustedIn(picture)
  return {
    wanted: task.wanted,
    nodes: [...sources.nodes.values()]
      .filter(({ hasTurn, id }) => hasTurn || concerned.has(id))
      .map((node) => {
        const { hasTurn, id, isDrained, state } = node
        // Without a size, the planner would choose the same target again.
        return { id, state, isDrained, hasTurn, isFull: excessOf(node) > 0 && sizeOf(picture) > 0 }
      }),
    replicas: replicasFor(picture, sources),
    intents,
    admitted,
    dead: voters.filter(({ isDead }) => isDead).map(({ name }) => name),
    givenUp: [...(track?.givenUp ?? []), ...distrusted],
    planned:
      to === undefined || cause === undefined
        ? undefined
        : { from: cause === "dead" ? undefined : from, to, cause, name: replicaName(to, suffix) },
    drop: task.drop,
    confirmedVoters: identity?.voters ?? [],
    distrusted
  }
}

export const readingRequest = ({ picture, sources }: Look): StepRequest => {
  const { group, wanted = 0 } = picture
  return { group, facts: factsOf({ group, wanted, mayAct: false }, picture, sources, 0) }
}

/** Agents that look for damage come first. Among them, the leader's comes before those of the other voters. */
const delegatesOf = ({ picture, sources: { nodes } }: Look) => {
  const { doubts, intents, kept, leader, replicas, voters } = picture
  const rank = ({ name, node }: (typeof replicas)[number]) =>
    (nodes.get(node)?.keepsRecords === true ? 0 : 1.5) +
    (name === leader ? 0 : voters.some((voter) => voter.name === name && voter.isUp) ? 1 : 3)
  const learners = new Set(intents.filter(({ stage }) => stage !== "voter").map(({ name }) => name))
  const able = replicas.filter(
    ({ isRunning, name, node }) =>
      isRunning && responds(nodes.get(node)) && ![learners, doubts, kept].some((names) => names.has(name))
  )
  const ranked = able.toSorted((one, other) => rank(one) - rank(other))
  return [...new Set(ranked.map(({ node }) => node))].slice(0, delegatesMax)
}

/** The reply of the first agent whose reading is one of this group. Fails with a sentence if there is none. */
export const readGroup = Effect.fnUntraced(function* (request: StepRequest, tools: GroupTools) {
  const look = lookAt(request.group, tools)
  let first: string | undefined
  for (const node of delegatesOf(yield* look)) {
    const reply = yield* Effect.result(
      Effect.tap(tools.nodes.step(node, request), ({ reading }) =>
        Effect.flatMap(look, (now) => tools.records.confirm(reading, now))
      )
    )
    if (Result.isSuccess(reply)) return vetted(reply.success, node, yield* look)
    first ??= `${node} cannot read it: ${messageOf(reply.failure)}`
  }
  const [doubt = "no replica is running on a node that responds"] = (yield* look).picture.doubts.values()
  return yield* Effect.fail(first ?? doubt)
})

/** The facts may be older than a doubt, and an agent of an earlier release knows neither doubts nor damage. */
const vetted = (reply: StepReply, delegate: string, { picture, sources }: Look): StepReply => {
  const distrusted = distrustedIn(picture)
  const members = reply.reading.members.map((member) =>
    distrusted.includes(member.name) ? { ...member, answers: false } : member
  )
  const reading = { ...reply.reading, members }
  const order = reply.host?.order
  if (order?._tag !== "Retire" && order?._tag !== "Destroy") return { ...reply, reading }
  const isKept = picture.kept.has(order.name) || picture.identity === undefined
  if (isKept) return { reading, kind: "Wait", summary: "waiting for the next reading" }
  if (order._tag === "Retire" || sources.nodes.get(delegate)?.keepsRecords === true)
    return { ...reply, reading }
  const summary = `${order.name} is kept until the agent of a voter is upgraded, and can look for damage`
  return { reading, kind: "Blocked", summary }
}

export const messageOf = (failure: string | { readonly message: string }) =>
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
  const { command, launch, node, order } = host
  const call = nodes.host(node, { token, group, order, command, launch, spec: specFor(order, picture) })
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

const specFor = (order: HostRequest["order"], picture: GroupPicture): HostRequest["spec"] => {
  const { entry, replicas } = picture
  if (order._tag !== "Prepare" || entry === undefined) return undefined
  const isRebuilt = replicas.some(({ isBroken, name }) => name === order.replaces && isBroken === true)
  return { id: idOfVoters(picture, entry), profile: entry.profile, ...(isRebuilt && { isRebuilt }) }
}

/** What `restart` prints while it waits for a move. */
export const movingReplica = (move: Parameters<typeof describeMove>[0]) =>
  `a replica is moving (${describeMove(move)})`
