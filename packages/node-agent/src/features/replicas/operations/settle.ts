/** An operator decides the cases that the rules cannot. `recover` names the replica that has the group's data, and `discard` gives a replica up. */
import { listed } from "@coterie/election/rules"
import { Effect } from "effect"

import { keepsMajority, newIdentity, theVoters, withDiscarded } from "../model/core/identity.ts"
import { messageOf, noSuchGroup, refuse } from "../model/errors.ts"
import type { StepRequest } from "../model/nodeCalls.ts"
import type { GroupIdentity } from "../model/records.ts"
import type { GroupChange } from "../model/responses.ts"
import { confirmedBy } from "../reconciler/core/confirm.ts"
import { readingRequest } from "../reconciler/core/facts.ts"
import { type ActiveRound, type GroupTools, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { readGroup } from "../reconciler/takeStep.ts"
import { isKept } from "../state/core/classifyReplica.ts"
import { nodeOfMember, responds } from "../state/core/ClusterState.ts"
import type { GroupSnapshot, GroupStatus } from "../state/core/groupStatus.ts"
import { nameSurvivor, recoverListed } from "./recover.ts"

/** `node` may also be the name of a replica, for a node that has two. */
export interface SettleRequest {
  readonly action: "discard" | "recover"
  readonly group: string
  /** Without it, `recover` only names a survivor. */
  readonly node?: string | undefined
  /** The id that the operator has seen. */
  readonly id?: string | undefined
  readonly dryRun?: boolean | undefined
  readonly by: string
}

/** What a command would do. `identity` is undefined if it has been done already. */
interface Proposal {
  readonly identity: GroupIdentity | undefined
  readonly sentences: ReadonlyArray<string>
}

/** Succeeds only once a node has the decision on disk. */
export const settleGroup = Effect.fnUntraced(function* (request: SettleRequest, round: ActiveRound) {
  const [{ action, by, dryRun = false, group, node }, { tools }] = [request, round]
  const snapshot = snapshotOf(group, tools)
  const holders = (yield* snapshot).status.replicas.map((replica) => replica.node)
  const { nodes } = (yield* snapshot).cluster
  yield* Effect.forEach(
    [...new Set([node ?? "", ...holders])].filter((id) => responds(nodes.get(id))),
    (id) => tools.reports.refresh(id, group),
    { concurrency: "unbounded" }
  )
  const before = yield* snapshot
  yield* checkGroup({ ...request, dryRun: dryRun || node === undefined }, before.status)
  const [{ registered }, { registry }] = [before.status, tools]
  if (node === undefined)
    return yield* registered === undefined
      ? refuse(`recover a replica with the engine's own tools, and name its node with --from`)
      : nameSurvivor(before, tools)
  if (action === "recover" && registered !== undefined && registry !== undefined)
    return yield* recoverListed({ ...request, node }, before, { registered, registry, round })
  const { identity, sentences } = yield* (action === "recover" ? recover : discard)(node, before, tools)
  const id = before.status.identity?.id
  if (dryRun || identity === undefined)
    return { group, id, isDone: identity === undefined, sentences } satisfies GroupChange
  yield* storeDecision(request, identity, before, tools)
  yield* announce(
    `${group}: ${by} ${action === "recover" ? "recovered it from" : "discarded the replica on"} ${node}`
  )
  return { group, id: identity.id, isDone: true, sentences } satisfies GroupChange
})

const storeDecision = Effect.fnUntraced(function* (
  { action, group }: SettleRequest,
  identity: GroupIdentity,
  before: GroupSnapshot,
  tools: GroupTools
) {
  const snapshot = snapshotOf(group, tools)
  const now = (yield* snapshot).status.identity
  if (action === "discard" && (now?.id !== before.status.identity?.id || now?.epoch !== identity.epoch - 1))
    return yield* refuse(`the members of group ${group} have just changed; try again`)
  yield* tools.records.remember(group, identity)
  yield* tools.records.store(yield* snapshot)
  const isStored = (yield* snapshot).status.records.some(
    (record) => record.identity?.id === identity.id && record.identity.epoch >= identity.epoch
  )
  if (!isStored)
    return yield* refuse(
      "no node has stored the decision yet, so a change of coordinator would undo it; try again"
    )
})

const checkGroup = Effect.fnUntraced(function* ({ dryRun, group, id }: SettleRequest, status: GroupStatus) {
  if (status.wanted === undefined) {
    return yield* status.replicas.length === 0
      ? noSuchGroup(group)
      : refuse(`the host's wanted() omits group ${group}, so Coterie leaves it alone`)
  }
  const current = status.identity?.id
  if (id === current || (dryRun === true && id === undefined)) return
  return yield* refuse(
    `group ${group} has ${current === undefined ? "no id" : `the id ${current}`}, and the request has ${id === undefined ? "none" : `the id ${id}`}; a dry run returns the current one`
  )
})

/** The replica that is to go need not respond to the inspection. */
const inspectionWithout = (name: string, snapshot: GroupSnapshot): StepRequest => {
  const { facts, group } = readingRequest(snapshot)
  return { group, facts: { ...facts, distrusted: [...(facts.distrusted ?? []), name] }, inspects: true }
}

/** A replica may be named as its node. A finding then gives that name, which must not choose the replica's successor on the same node. */
const namesReplica = (name: string, { states }: GroupStatus): boolean => isKept(states.get(name))

const recover = Effect.fnUntraced(function* (from: string, snapshot: GroupSnapshot, tools: GroupTools) {
  const { status, cluster } = snapshot
  const { conflicts, group, identity, latestIdentity, replicas } = status
  const named = replicas.filter(
    ({ name, node }) => from === name || (from === node && !namesReplica(from, status))
  )
  const node = named[0]?.node
  if (node === undefined)
    return yield* refuse(`no responding node reports a replica of group ${group} on ${from}`)
  if (cluster.nodes.get(node)?.keepsRecords !== true)
    return yield* refuse(`upgrade the agent on ${node} first`)
  const advice = "first recover it with the engine's own tools, so that it runs and has a leader"
  if (!named.some(({ isRunning }) => isRunning))
    return yield* refuse(`the replica on ${from} is not running; ${advice}`)
  const { reading } = yield* Effect.mapError(tools.nodes.step(node, readingRequest(snapshot)), (failure) =>
    refuse(`${node} cannot read group ${group} (${messageOf(failure)}); ${advice}`)
  )
  const confirmed = confirmedBy(reading, cluster)
  const survivor = named.find(({ name, view }) => view !== undefined && confirmed.voters.includes(name))
  if (survivor === undefined)
    return yield* refuse(
      `the cluster that ${node} reaches has ${theVoters(confirmed.voters)}, and not the replica on ${from}; if ${node} runs two replicas of the group, stop the other one`
    )
  const isDone =
    identity?.isRecovered === true &&
    !conflicts.has(survivor.name) &&
    keepsMajority(identity.voters, confirmed.voters)
  if (isDone)
    return {
      identity: undefined,
      sentences: [`${survivor.name} already belongs to the recovered group ${group}`]
    } satisfies Proposal
  const others = [...new Set([...(identity?.members ?? []), ...replicas.map(({ name }) => name)])]
    .filter((name) => !confirmed.members.includes(name))
    .toSorted()
  return {
    identity: { ...newIdentity(confirmed, latestIdentity, yield* tools.records.origin), isRecovered: true },
    sentences: [
      `group ${group} continues from ${survivor.name}, with ${theVoters(confirmed.voters)}`,
      ...(others.length === 0
        ? []
        : [
            `this gives up every write that only ${listed(others)} ${others.length === 1 ? "has" : "have"}`,
            "Coterie stops those replicas when they appear, and keeps their data until you discard them"
          ])
    ]
  } satisfies Proposal
})

const discard = Effect.fnUntraced(function* (node: string, snapshot: GroupSnapshot, tools: GroupTools) {
  const { status, cluster } = snapshot
  const { group, identity } = status
  const name = yield* replicaOn(node, snapshot)
  const noMajority = `so it cannot do without ${name}; start its other voters, or run coterie group recover ${group} --from NODE`
  if (identity === undefined) return yield* refuse(`group ${group} is not confirmed, ${noMajority}`)
  if (identity.discarded.includes(name))
    return {
      identity: undefined,
      sentences: [`${name} is discarded already; coterie why replicas ${group} shows the progress`]
    } satisfies Proposal
  const { reading } = yield* Effect.mapError(readGroup(inspectionWithout(name, snapshot), tools), (why) =>
    refuse(`group ${group} cannot be read (${why}), ${noMajority}`)
  )
  if (reading.members.every(({ isCaughtUp }) => isCaughtUp === undefined))
    return yield* refuse(
      `an agent of an earlier release cannot tell whether the voters of group ${group} are sound; upgrade the agent of another voter first`
    )
  const voters = reading.members.filter(({ isVoter }) => isVoter)
  const sound = voters.filter(
    (one) => one.name !== name && one.answers && one.isCaughtUp === true && one.damage === undefined
  )
  if (2 * sound.length <= voters.length)
    return yield* refuse(
      `only ${sound.length} of the ${voters.length} voters of group ${group} would be sound, ${noMajority}`
    )
  const isVoter = voters.some((voter) => voter.name === name)
  const host = nodeOfMember(name, cluster.nodes) ?? node
  return {
    identity: withDiscarded((yield* snapshotOf(group, tools)).status.identity ?? identity, name),
    sentences: [
      ...(isVoter ? [`the voter ${name} leaves group ${group}, and a new replica takes its place`] : []),
      `the data of ${name} on ${host} is deleted once the group has ${status.wanted} sound voters`,
      `this gives up every write that only ${name} has`
    ]
  } satisfies Proposal
})

/** A dead node reports nothing, so its member is known only from the identity. */
const replicaOn = Effect.fnUntraced(function* (wanted: string, { status, cluster }: GroupSnapshot) {
  const { group, identity, replicas } = status
  const members = (identity?.members ?? []).map((name) => ({ name, node: nodeOfMember(name, cluster.nodes) }))
  const all = [...replicas, ...members].filter(({ node }) => node !== undefined)
  const names = [
    ...new Set(all.filter(({ name, node }) => wanted === node || wanted === name).map(({ name }) => name))
  ]
  const [name, ...more] = names.includes(wanted) && namesReplica(wanted, status) ? [wanted] : names
  if (name === undefined) return yield* refuse(`no replica of group ${group} is known on ${wanted}`)
  if (more.length > 0)
    return yield* refuse(
      `${wanted} has the replicas ${listed(names)} of group ${group}; give a replica's name instead of the node`
    )
  return name
})
