/**
 * A move admits a learner, starts it, waits until it has caught up, gives it a vote, and removes the old voter. This
 * file chooses the next of those steps.
 */
import { nextAdditionStep } from "@coterie/election/rules"

import type { Move, PlacedMember, AssessedGroup } from "./AssessedGroup.ts"
import type { HostedReplica } from "./GroupFacts.ts"
import { asReplicaStep, removeVoter } from "./removeVoter.ts"
import { atHost, change, type ReplicaStep, waitFor } from "./ReplicaStep.ts"

export const moveStep = (move: Move, group: AssessedGroup): ReplicaStep => {
  const { cause, member, name, node, replaces, replica, stage } = move
  if (member?.damage !== undefined) return abandon(move, member.damage, `${name} is damaged: ${member.damage}`)
  if (member?.isVoter === true) return takeOver(member, move, group)
  if (replica === undefined) {
    return stage === "prepared"
      ? atHost(node, { _tag: "Prepare", name, replaces, cause }, `prepare ${name}`)
      : waitFor(`${node} to list its replicas`)
  }
  const owner = group.members.find((other) => other !== member && other.peerAddress === replica.peerAddress)
  if (owner !== undefined) {
    const hostFault = `prepare() returned the address of the member ${owner.name}`
    return abandon(move, `it has the address of ${owner.name}`, hostFault)
  }
  if (replica.addressListedBy !== undefined) {
    const address = `an address that group ${replica.addressListedBy} still lists`
    return abandon(move, `it has ${address}`, `prepare() returned ${address}`)
  }
  return stage === "caughtUp" || stage === "voter"
    ? rejoinAsVoter(replica, move, group)
    : bringInLearner(replica, move, group)
}

/** Cancels a move for a reason that lies with its target, so that the coordinator avoids that node for a while. */
const abandon = ({ name, node }: Move, why: string, hostFault: string): ReplicaStep =>
  atHost(node, { _tag: "Cancel", name, hostFault }, `cancel ${name}: ${why}`)

const takeOver = (
  voter: PlacedMember,
  { name, node, old, replica, stage }: Move,
  group: AssessedGroup
): ReplicaStep => {
  if (stage === "learner" && voter.node?.state === "up")
    return atHost(node, { _tag: "NoteVote", name }, `record the vote of ${name}`)
  if (!voter.answers && replica?.isRunning === false) return start(replica, "voter")
  // After another voter has died, the old one is still needed.
  if (old === undefined || group.voters.length <= group.facts.wanted)
    return atHost(node, { _tag: "Finish", name }, `finish the move of ${name}`)
  return voter.isCaughtUp ? removeVoter(old, group, voter) : waitFor(`${name} to catch up`)
}

/** A newcomer is always a learner first, also where the engine has no such step: an empty voter would weaken the quorum. */
const bringInLearner = (replica: HostedReplica, { member }: Move, group: AssessedGroup): ReplicaStep => {
  const { isRunning, isStarting, name, node, url } = replica
  const canPromote = group.reading.joinsAs === "learner"
  const step = nextAdditionStep(
    {
      name,
      peerAddress: member?.peerAddress ?? replica.peerAddress,
      clientAddress: url.replace(/^\w+:\/\//, "").replace(/\/$/, "")
    },
    {
      ...group.reading,
      joinsAs: "learner",
      members: group.members.filter((other) => canPromote || other.isVoter || other === member)
    }
  )
  if (step._tag === "Start") return isRunning ? waitFor(`${name} to respond`) : start(replica, "learner")
  if (canPromote || step._tag !== "Change") return asReplicaStep(step)
  if (step.change._tag === "Promote")
    return atHost(node, { _tag: "StopLearner", name }, `stop ${name} to give it a vote`)
  return isRunning && isStarting ? waitFor(`${name} to join`) : start(replica, "learner")
}

/** An engine that cannot promote: the learner leaves, and joins again with the data that it has. */
const rejoinAsVoter = (replica: HostedReplica, { member, stage }: Move, group: AssessedGroup): ReplicaStep => {
  const { isRunning, isStarting, name } = replica
  if (member !== undefined) return change({ _tag: "Remove", member: member.id }, `remove the learner ${name}`)
  if (stage === "voter" && isRunning && isStarting) return waitFor(`${name} to join as a voter`)
  // It votes from its join on, and counts towards the quorum even if it fails right afterwards.
  const down = group.voters.find(({ answers }) => !answers)
  return down === undefined ? start(replica, "voter") : waitFor(`${down.name} to respond`)
}

const start = ({ name, node }: HostedReplica, role: "learner" | "voter"): ReplicaStep =>
  atHost(node, { _tag: "Start", name, role }, `start ${name} as a ${role}`)
