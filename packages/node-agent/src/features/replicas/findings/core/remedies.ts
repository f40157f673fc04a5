/**
 * Finds the replicas that wait for an operator, and recommends a command for each. The findings and `why replicas`
 * share these sentences.
 */
import { shellLine } from "@coterie/election/rules"

import { describeReason } from "../../model/core/lifecycle/Reason.ts"
import { isKept, reasonOf } from "../../model/core/lifecycle/ReplicaState.ts"
import { recoverFrom } from "../../operations/core/commandLines.ts"
import type { ClusterState } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"

/** The replicas that are quarantined or orphaned. A stopped one that is no member does no harm. */
export const keptReplicas = ({ identity, replicas, states, wanted }: CoordinatedGroup) =>
  replicas.flatMap(({ isRunning, name }) => {
    const reason = reasonOf(states.get(name))
    if (reason === undefined || wanted === undefined) return []
    const isHarmless = !isRunning && isKept(states.get(name)) && identity !== undefined
    return [{ name, why: describeReason(name, reason), isHarmless, isOld: reason._tag === "voided" }]
  })

/** The node's id, unless the node has two replicas of the group. */
const handleOf = ({ replicas }: CoordinatedGroup, name: string): string => {
  const node = replicas.find((replica) => replica.name === name)?.node
  return node === undefined || replicas.filter((one) => one.node === node).length > 1 ? name : node
}

export const discardLine = (group: CoordinatedGroup, name: string): string =>
  shellLine(["coterie", "group", "discard", group.group, handleOf(group, name)])

/** In a group of the registry, only its own name chooses a replica that is quarantined. */
const recoverLine = (group: CoordinatedGroup, name: string): string => {
  const from = group.registered === undefined ? handleOf(group, name) : name
  return recoverFrom(group.group, from)
}

/** `discard` needs a confirmed group, so without one the operator must choose a side with `recover`. */
export const remedyFor = (group: CoordinatedGroup, name: string): string => {
  const { identity, leader } = group
  const ifRight = `if ${name} has the right data, run ${recoverLine(group, name)}`
  if (leader === undefined) return `${ifRight}; otherwise start the group's other voters`
  return `${ifRight}; otherwise run ${identity === undefined ? recoverLine(group, leader) : discardLine(group, name)}`
}

/** A voter that is down, and that nothing will replace. */
export const stoppedVoter = (
  group: CoordinatedGroup,
  { cluster }: { readonly cluster: ClusterState }
): string | undefined =>
  group.progress?.reading &&
  group.voters.find(({ isDead, isUp, name, node = "" }) => {
    const host = cluster.nodes.get(node)
    const replica = group.replicas.find((one) => one.name === name)
    const staysOnNode = host?.state === "up" && !host.isDrained && !host.hasTurn
    const isMoving = group.intents.some((intent) => intent.name === name)
    return (
      !isUp &&
      !isDead &&
      !isMoving &&
      staysOnNode &&
      replica !== undefined &&
      replica.isBroken !== true &&
      replica.awaitsRoom !== true &&
      replica.isOverLimit !== true &&
      !group.conflicts.has(name)
    )
  })?.name

/** Two spellings of one address do no harm, so only a voter that is down counts. */
export const movedVoter = ({ replicas, progress }: CoordinatedGroup) =>
  progress?.reading?.members.flatMap(({ answers, isVoter, name, peerAddress = "" }) => {
    const listed = replicas.find((replica) => replica.name === name)?.peerAddress ?? peerAddress
    return answers || !isVoter || peerAddress === "" || listed === peerAddress
      ? []
      : [{ name, why: `the group lists ${name} at ${peerAddress}, and its host at ${listed}` }]
  })[0]

/** For a group whose last inspection has found a damaged voter. */
export const rebuildAdvice = (group: CoordinatedGroup): string | undefined => {
  const voter = group.progress?.reading?.members.find(({ damage, isVoter }) => isVoter && damage !== undefined)
  return voter && `to rebuild ${voter.name}, run ${discardLine(group, voter.name)}`
}

/** For a voter that is down on a healthy node. */
export const restartAdvice = (group: CoordinatedGroup, name: string): string => {
  const { isHung } = group.replicas.find((one) => one.name === name) ?? {}
  return isHung === undefined
    ? `restart it, or rebuild it with ${discardLine(group, name)}`
    : `the agents restart it if it keeps hanging; to do that now, run ${shellLine(["coterie", "restart", name])}`
}
