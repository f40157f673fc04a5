/** Builds the input of `nextReplicaStep`, and chooses the agents that read a group. */
import { type GroupFacts, replicaName } from "@coterie/rebalancer/replicas"

import { encodeForStep } from "../../model/core/lifecycle/codec.ts"
import { isKept, reasonOf, votersKnownTo } from "../../model/core/lifecycle/ReplicaState.ts"
import type { StepRequest } from "../../model/nodeCalls.ts"
import { sizeOf } from "../../scheduler/core/diskRoom.ts"
import type { Task } from "../../scheduler/core/selectTasks.ts"
import { type ClusterState, findsDamage, groupThatLists, responds } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup, GroupSnapshot } from "../../state/core/groupStatus.ts"
import { excessOf } from "../../state/core/hostFaults.ts"

export const factsOf = (task: Task, status: CoordinatedGroup, cluster: ClusterState, suffix: number): GroupFacts => {
  const { admitted, identity, intents, members, replicas, progress, voters } = status
  const { cause, from, to } = task.planned ?? {}
  const concerned = new Set([to, ...[...members, ...replicas, ...intents].map(({ node }) => node)])
  const distrusted = distrustedIn(status)
  return {
    wanted: task.wanted,
    nodes: [...cluster.nodes.values()]
      .filter(({ hasTurn, id }) => hasTurn || concerned.has(id))
      .map((node) => {
        const { hasTurn, id, isDrained, state } = node
        // Without a size, the planner would choose the same target again.
        return { id, state, isDrained, hasTurn, isFull: excessOf(node) > 0 && sizeOf(status) > 0 }
      }),
    replicas: replicasFor(status, cluster),
    intents,
    admitted,
    dead: voters.filter(({ isDead }) => isDead).map(({ name }) => name),
    givenUp: [...(progress?.givenUp ?? []), ...distrusted],
    planned:
      to === undefined || cause === undefined
        ? undefined
        : { from: cause === "dead" ? undefined : from, to, cause, name: replicaName(to, suffix) },
    drop: task.drop,
    confirmedVoters: identity?.voters ?? [],
    distrusted
  }
}

/** The step never sees a replica that must keep its data, so it cannot touch that replica. */
const replicasFor = (status: CoordinatedGroup, cluster: ClusterState): GroupFacts["replicas"] => {
  const { identity, intents, states, replicas } = status
  return replicas.flatMap((reported) => {
    const { name } = reported
    // The chain knows no removal from before its first link, but the replica still lists itself.
    const wasMember =
      identity?.removed.some((one) => one.name === name) === true || votersKnownTo(reported)?.includes(name)
    const replica = { ...reported, wasMember, ...encodeForStep(reported.localState, status.strays.includes(reported)) }
    // An operator has given it up, whichever leader it follows.
    if (states.get(name)?._tag === "Discarded") return [{ ...replica, follows: undefined }]
    if (reasonOf(states.get(name)) !== undefined) return []
    const isNew = intents.some((intent) => intent.name === name && intent.stage === "prepared")
    return [isNew ? { ...replica, addressListedBy: groupThatLists(replica, cluster) } : replica]
  })
}

export const distrustedIn = ({ conflicts, leaving }: CoordinatedGroup) => [...conflicts.keys(), ...leaving]

export const readingRequest = ({ status, cluster }: GroupSnapshot): StepRequest => {
  const { group, wanted = 0 } = status
  return { group, facts: factsOf({ group, wanted, mayAct: false }, status, cluster, 0) }
}

/** Agents that are asked to read a group, one after the other. */
const delegatesMax = 3

/** Agents that look for damage come first. Among them, the leader's comes before those of the other voters. */
export const delegatesOf = ({ status, cluster: { nodes } }: GroupSnapshot) => {
  const { conflicts, intents, states, leader, replicas, voters } = status
  const rank = ({ name, node }: (typeof replicas)[number]) =>
    (findsDamage(nodes.get(node)) ? 0 : 1.5) +
    (name === leader ? 0 : voters.some((voter) => voter.name === name && voter.isUp) ? 1 : 3)
  const learners = new Set(intents.filter(({ stage }) => stage !== "voter").map(({ name }) => name))
  const able = replicas.filter(
    ({ isRunning, name, node }) =>
      isRunning && responds(nodes.get(node)) && !learners.has(name) && !conflicts.has(name) && !isKept(states.get(name))
  )
  const ranked = able.toSorted((one, other) => rank(one) - rank(other))
  return [...new Set(ranked.map(({ node }) => node))].slice(0, delegatesMax)
}
