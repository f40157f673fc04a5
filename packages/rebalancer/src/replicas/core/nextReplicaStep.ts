/**
 * Chooses a group's next step from the nodes' reports and one fresh reading. There is no other state, so any
 * coordinator can resume after a crash. The first rule that fits applies.
 */
import type { MembersReading } from "@coterie/election"
import { listed } from "@coterie/election/rules"

import { type AssessedGroup, assessGroup, isSound, type PlacedMember } from "./AssessedGroup.ts"
import type { GroupFacts } from "./GroupFacts.ts"
import { moveStep } from "./moveStep.ts"
import { removeVoter, successorAmong, withoutSoundMajority } from "./removeVoter.ts"
import { atHost, blocked, change, type ReplicaStep, waitFor } from "./ReplicaStep.ts"
import { clearNode, createdTwice, restartRetiredVoter, retireNewStray, strayStep } from "./strayStep.ts"

/**
 * Chooses the next step for a group's replicas from the facts and a reading. A majority must have confirmed the
 * reading, and it must be newer than the facts.
 */
export const nextReplicaStep = (facts: GroupFacts, reading: MembersReading): ReplicaStep => {
  const group = assessGroup(facts, reading)
  return (
    unconfirmedVoters(group) ??
    createdTwice(group) ??
    missingPermission(group) ??
    removeAbandonedLearner(group) ??
    removeDeadVoter(group) ??
    restartRetiredVoter(group) ??
    (group.move && moveStep(group.move, group)) ??
    beginMove(group) ??
    trim(group) ??
    // These come last, so that a node that cannot clean up holds no repair back.
    cancelMove(group) ??
    strayStep(group) ??
    rest(group)
  )
}

type Rule = (group: AssessedGroup) => ReplicaStep | undefined

const unconfirmedVoters: Rule = ({ facts: { confirmedVoters }, voters }) =>
  confirmedVoters === undefined ||
  (confirmedVoters.length === voters.length && voters.every(({ name }) => confirmedVoters.includes(name)))
    ? undefined
    : waitFor("the agents to record its voters")

const missingPermission: Rule = ({ reading: { missingPermission } }) =>
  missingPermission === undefined
    ? undefined
    : blocked(`the agents' user may not change the members; grant it ${missingPermission}`)

/**
 * Only a name with a suffix is certain to come from a move. A learner that is named as its node may be an operator's. A
 * new coordinator may not have reached a living node yet, and then cannot know whether that node has an intent.
 */
const removeAbandonedLearner: Rule = ({ facts, members, move }) => {
  const mayBeMoving = ({ answers, name, node }: PlacedMember) =>
    answers && node?.state === "unreachable" && !facts.intents.some((intent) => intent.name === name)
  const learner = members.find((member) => {
    const { isVoter, name, node } = member
    return !isVoter && node !== undefined && name !== node.id && name !== move?.name && !mayBeMoving(member)
  })
  return learner && change({ _tag: "Remove", member: learner.id }, `remove the learner ${learner.name}`)
}

/**
 * A dead voter keeps its seat until its successor has a place. It must go before that joins: etcd admits no learner
 * while a voter is down.
 */
const removeDeadVoter: Rule = ({ dead, facts, hostOf, move, reading, voters }) => {
  // One that is distrusted may still be running, and be needed for the majority that removes the other.
  const voter = dead.find(({ name }) => facts.distrusted?.includes(name) !== true) ?? dead[0]
  const hasSuccessor = move?.replica !== undefined && hostOf(move.node).state === "up"
  if (voter === undefined || !(hasSuccessor || voters.length - dead.length >= facts.wanted)) return undefined
  const removal = change({ _tag: "Remove", member: voter.id }, `remove the dead voter ${voter.name}`)
  if (facts.distrusted?.includes(voter.name) !== true) return removal
  // It may still be running: it may lead, or be part of the majority that has confirmed the reading.
  const others = voters.filter((other) => other !== voter)
  const isAvoided = (name: string) => facts.mayNotLead?.some((one) => one.name === name) === true
  const sound = others.filter(isSound)
  if (2 * sound.length <= others.length)
    return withoutSoundMajority(voter, others) ?? waitFor("the other voters to catch up")
  if (reading.leader !== voter.id) return removal
  const heir = successorAmong(sound.filter(({ name }) => !isAvoided(name))) ?? successorAmong(sound)
  return heir === undefined
    ? waitFor("a voter that may take over as leader")
    : change({ _tag: "TransferLeadership", member: heir.id }, `hand leadership to ${heir.name}`)
}

/** The plan may be older than the reading, so the reading must show the need again. */
const beginMove: Rule = (group) => {
  const { dead, facts, members, reading, voters } = group
  const { planned, wanted } = facts
  if (planned === undefined) return undefined
  const { cause, from, name, to } = planned
  const live = voters.filter((voter) => !dead.includes(voter))
  const old = from === undefined ? dead[0] : live.find(({ node }) => node?.id === from)
  const isNeeded = live.length < wanted || (live.length === wanted && from !== undefined && old !== undefined)
  if (!isNeeded || live.some(({ answers }) => !answers)) return undefined
  const there = members.find((member) => member.node?.id === to && !dead.includes(member))
  if (there !== undefined) return blocked(`${to} should get a replica, and has the member ${there.name}`)
  const learner = reading.joinsAs === "learner" ? members.find(({ isVoter }) => !isVoter) : undefined
  if (learner !== undefined)
    return blocked(`${learner.name} is a learner, and the engine admits one at a time; promote or remove it`)
  const prepare = atHost(to, { _tag: "Prepare", name, replaces: old?.name, cause }, `prepare ${name}`)
  return clearNode(to, group) ?? prepare
}

const trim: Rule = (group) => {
  const { facts, voters } = group
  if (voters.length <= Math.max(facts.wanted, 3)) return undefined
  const restarting = voters.find(({ node }) => node?.hasTurn === true)
  if (restarting !== undefined) return waitFor(`the restart of ${restarting.name}`)
  const ours = voters.filter(({ node }) => node !== undefined)
  const surplus =
    ours.find(({ answers }) => !answers) ??
    ours.find(({ damage }) => damage !== undefined) ??
    ours.find(({ node }) => node?.id === facts.drop)
  if (surplus === undefined) return undefined
  const behind = voters.find((voter) => voter !== surplus && !voter.isCaughtUp)
  if (behind !== undefined) return waitFor(`${behind.name} to catch up`)
  return retireNewStray(group) ?? removeVoter(surplus, group)
}

const cancelMove: Rule = ({ cancelled, hostOf }) => {
  const move = cancelled.find(({ node }) => ["up", "failing"].includes(hostOf(node).state))
  return move && atHost(move.node, { _tag: "Cancel", name: move.name }, `cancel ${move.name}: ${move.why}`)
}

const rest = ({ dead, facts, voters }: AssessedGroup): ReplicaStep => {
  const down = voters.filter((voter) => !voter.answers && !dead.includes(voter)).map(({ name }) => name)
  if (down.length > 0) return waitFor(`${listed(down)} to respond`)
  const surplus = voters.length - dead.length - facts.wanted
  if (surplus < 0) return waitFor("a node that can take a new replica")
  return surplus > 0 ? waitFor("a voter that may be removed") : { _tag: "Rest", summary: "nothing to do" }
}
