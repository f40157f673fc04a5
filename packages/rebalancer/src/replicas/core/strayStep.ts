/**
 * A stray is a replica that is not a member of its group. Deleting data cannot be undone, so a stray is first stopped
 * and then destroyed, with a reading before each step. A stopped replica cannot join, so the second reading cannot be
 * out of date.
 */
import { fewOf, nodeOfReplica } from "@coterie/election/rules"

import { isSound, type PlacedMember, type AssessedGroup } from "./AssessedGroup.ts"
import type { HostedReplica } from "./GroupFacts.ts"
import { keptForDamage } from "./removeVoter.ts"
import { atHost, blocked, type ReplicaStep, waitFor } from "./ReplicaStep.ts"

export const strayStep = ({ facts, hostOf, members, strays, voters }: AssessedGroup): ReplicaStep | undefined => {
  const reachable = strays.filter(({ node }) => hostOf(node).state === "up" && !hostOf(node).hasTurn)
  const running = reachable.find(({ isRetired, isRunning }) => isRunning || !isRetired)
  if (running !== undefined) return retire(running, members)
  const [stopped] = reachable
  if (stopped === undefined || voters.filter(({ isCaughtUp }) => isCaughtUp).length < facts.wanted) return undefined
  const { name, node } = stopped
  const damaged = voters.filter(({ damage }) => damage !== undefined)
  if (voters.filter(isSound).length < facts.wanted) return keptForDamage(name, damaged)
  return whyKept(stopped, members) ?? atHost(node, { _tag: "Destroy", name }, `delete the data of ${name}`)
}

/**
 * Comes before a node gets a new replica. An agent reads a group through its one running replica, and failed moves must
 * not fill the disk.
 */
export const clearNode = (node: string, group: AssessedGroup): ReplicaStep | undefined => {
  const strays = group.strays.filter((stray) => stray.node === node)
  const running = strays.find(({ isRunning }) => isRunning)
  if (running !== undefined) return retire(running, group.members)
  const step = strayStep({ ...group, strays })
  return step?._tag === "Host" ? step : undefined
}

/** Comes before each removal of a surplus voter: several strays that nobody has stopped would look like a second group. */
export const retireNewStray = ({ hostOf, members, strays }: AssessedGroup): ReplicaStep | undefined =>
  strays
    .filter(({ isRetired, node }) => !isRetired && hostOf(node).state === "up" && !hostOf(node).hasTurn)
    .map((stray) => retire(stray, members))
    .find(({ _tag }) => _tag !== "Blocked")

const retire = (stray: HostedReplica, members: ReadonlyArray<PlacedMember>): ReplicaStep =>
  whyKept(stray, members) ?? atHost(stray.node, { _tag: "Retire", name: stray.name }, `stop ${stray.name}`)

/** Each of these may be a living member that its host lists wrongly. */
const whyKept = (
  { follows, isRunning, name, node, peerAddress, wasMember }: HostedReplica,
  members: ReadonlyArray<PlacedMember>
): ReplicaStep | undefined => {
  if (nodeOfReplica(name, new Set([node])) !== node)
    return blocked(`${node} lists ${name}, which is no member and is not named after it; delete it by hand`)
  const owner = members.find((member) => member.peerAddress === peerAddress)
  if (owner !== undefined)
    return blocked(`${node} lists ${name} at the address of the member ${owner.name}; correct its host`)
  // Coterie did not choose this name, so the engine may know the replica by another one.
  const stranger = members.find((member) => member.isVoter && member.answers && member.node === undefined)
  if (isRunning && name === node && wasMember !== true && stranger !== undefined)
    return blocked(
      `${node} lists ${name}, which may be the voter ${stranger.name}; correct its host, or stop it by hand`
    )
  return isRunning && follows !== undefined ? waitFor(`${name} to notice its removal`) : undefined
}

/** A stray may have joined between the reading and its stop. */
export const restartRetiredVoter = ({ facts, hostOf, voters }: AssessedGroup): ReplicaStep | undefined => {
  const stopped = facts.replicas.find(
    ({ isRetired, isRunning, name, node }) =>
      isRetired && !isRunning && hostOf(node).state === "up" && voters.some((voter) => voter.name === name)
  )
  if (stopped === undefined || voters.length > facts.wanted) return undefined
  const { name, node } = stopped
  return atHost(node, { _tag: "Start", name, role: "voter" }, `start ${name} again`)
}

/**
 * Without `confirmedVoters`, this is the only sign of a group that was bootstrapped twice: each cluster shows the
 * other's members as strays.
 */
export const createdTwice = ({ facts, members, strays, voters }: AssessedGroup): ReplicaStep | undefined => {
  if (facts.confirmedVoters !== undefined) return undefined
  const unexplained = strays.filter(({ isRetired }) => !isRetired)
  const isRival = ({ follows, isRunning }: HostedReplica) =>
    isRunning && follows !== undefined && !members.some(({ name }) => name === follows)
  const areTooMany = unexplained.length > 2 && unexplained.length >= voters.length
  if (!areTooMany && !unexplained.some(isRival)) return undefined
  const names = fewOf(unexplained.map(({ name }) => name))
  return blocked(`it may exist twice: its leader does not know ${names}; delete the wrong replicas by hand`)
}
