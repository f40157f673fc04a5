/** Gives one replica up, if the other voters are a sound majority. */
import { listed } from "@coterie/election/rules"
import { Effect } from "effect"

import type { ReplicaRequest } from "../model/coordinatorCalls.ts"
import { union } from "../model/core/groupIds.ts"
import { withDiscarded } from "../model/core/identity.ts"
import { refuse } from "../model/errors.ts"
import type { StepRequest } from "../model/nodeCalls.ts"
import type { GroupChange } from "../model/responses.ts"
import { readingRequest } from "../reconciler/core/facts.ts"
import { type ActiveRound, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { readGroup } from "../reconciler/takeStep.ts"
import { nodeOfMember } from "../state/core/ClusterState.ts"
import type { GroupSnapshot } from "../state/core/groupStatus.ts"
import { holdOf } from "../state/core/holds.ts"
import { checkedSnapshot, idOf, isMeant } from "./preconditions.ts"
import { storeIdentity } from "./storeIdentity.ts"

export const discardReplica = Effect.fnUntraced(function* (request: ReplicaRequest, { tools }: ActiveRound) {
  const snapshot = yield* checkedSnapshot(request, tools)
  const { status, cluster } = snapshot
  const { group, identity } = status
  const name = yield* replicaOn(request, snapshot)
  const outcome = (isDone: boolean, ...sentences: Array<string>): GroupChange => ({
    group,
    id: idOf(status),
    replica: name,
    isDone,
    sentences
  })
  const remedy = holdOf(status) ?? `start its other voters, or run coterie group recover ${group} --from NODE`
  const noMajority = `so it cannot do without ${name}; ${remedy}`
  if (identity === undefined) return yield* refuse(`group ${group} is not confirmed, ${noMajority}`)
  if (identity.discarded.includes(name))
    return outcome(true, `${name} is discarded already; coterie why replicas ${group} shows the progress`)
  const { reading } = yield* Effect.mapError(readGroup(inspectionWithout(name, snapshot), tools), ({ summary }) =>
    refuse(`group ${group} cannot be read (${summary}), ${noMajority}`)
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
  const host = nodeOfMember(name, cluster.nodes) ?? request.node
  const sentences = [
    ...(isVoter ? [`the voter ${name} leaves group ${group}, and a new replica takes its place`] : []),
    `the data of ${name} on ${host} is deleted once the group has ${status.wanted} sound voters`,
    `this gives up every write that only ${name} has`
  ]
  if (request.dryRun === true) return outcome(false, ...sentences)
  const latest = (yield* snapshotOf(group, tools)).status.identity
  if (latest?.id !== identity.id) return yield* refuse(`the members of group ${group} have just changed; try again`)
  yield* storeIdentity(group, withDiscarded(latest, name), tools)
  yield* announce(`${group}: ${request.by} discarded the replica on ${request.node}`)
  return outcome(true, ...sentences)
})

/** The replica that is to go need not respond to the inspection. */
const inspectionWithout = (name: string, snapshot: GroupSnapshot): StepRequest => {
  const { facts, group } = readingRequest(snapshot)
  return { group, facts: { ...facts, distrusted: [...(facts.distrusted ?? []), name] }, inspects: true }
}

/** A dead node reports nothing, so its member is known only from the identity. */
const replicaOn = Effect.fnUntraced(function* (request: ReplicaRequest, { status, cluster }: GroupSnapshot) {
  const { group, identity, replicas } = status
  const members = (identity?.members ?? []).map((name) => ({ name, node: nodeOfMember(name, cluster.nodes) }))
  const all = [...replicas, ...members].filter(({ node }) => node !== undefined)
  const names = union(all.filter(isMeant(request, status)).map(({ name }) => name))
  const [name, ...more] = names
  const { node: wanted, replica } = request
  if (name === undefined)
    return yield* refuse(
      `no replica ${replica === undefined ? "" : `${replica} `}of group ${group} is known on ${wanted}`
    )
  if (more.length > 0)
    return yield* refuse(
      `${wanted} has the replicas ${listed(names)} of group ${group}; give a replica's name instead of the node`
    )
  return name
})
