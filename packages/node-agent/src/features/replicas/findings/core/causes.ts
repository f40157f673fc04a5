/** The findings that people see first, in place of their consequences. */
import type { Finding } from "@coterie/election"

import type { Round } from "../../scheduler/core/Round.ts"
import { replicasIn } from "../../state/core/ClusterState.ts"
import { groupState } from "../../state/core/groupStatus.ts"
import { deadMachines } from "./machineDown.ts"
import { diskFull, waitingForRoom } from "./marginRules.ts"
import { denialOf, permissionMissing } from "./registryRules.ts"
import { hostFailing } from "./rules.ts"

export const causesIn = (round: Round): ReadonlyArray<Finding> => [
  ...deadMachines(round),
  ...failedDisks(round),
  ...fullDisks(round),
  ...lockedOut(round)
]

const failedDisks = (round: Round): ReadonlyArray<Finding> =>
  [...round.cluster.nodes.values()].flatMap((node) => {
    const problem = node.diskFailure
    if (problem === undefined) return []
    const members = replicasIn(node).flatMap(({ isRunning, name }) => (isRunning ? [] : name))
    const nodes = new Map([[node.id, { ...node, problem }]])
    const [finding] = hostFailing.find({ ...round, cluster: { ...round.cluster, nodes } })
    if (finding === undefined || members.length === 0) return []
    return Object.assign(finding, { members, explains: ["member.silent", "replicas.cannotRun"] })
  })

/** Room brings these replicas back, so the remedies of a lost quorum would mislead. */
const fullDisks = (round: Round): ReadonlyArray<Finding> => {
  const waiting = waitingForRoom(round)
  return diskFull.find(round).flatMap((finding) => {
    const members = (waiting.get(finding.subject ?? "") ?? []).map(({ name }) => name)
    return members.length === 0
      ? []
      : Object.assign(finding, { members, explains: ["member.silent", "replicas.cannotRun"] })
  })
}

/** A group that refuses the agents looks as if all of its members were down. */
const lockedOut = (round: Round): ReadonlyArray<Finding> => {
  const unread = [...round.cluster.groups.values()].filter((one) => groupState(one) === "unavailable")
  const refusing = unread.filter((one) => denialOf(one, round) !== undefined)
  const [finding] = permissionMissing.find(round)
  if (finding === undefined || refusing.length === 0) return []
  const members = refusing.flatMap(({ replicas }) => replicas.flatMap(({ isRunning, name }) => (isRunning ? name : [])))
  // Each of these findings covers all groups, so it stays if one of them has another cause.
  const explainsAll =
    refusing.length === unread.length ? ["agent.cannotRead", "group.unknown", "replicas.unavailable"] : []
  return [{ ...finding, members, explains: ["member.silent"], explainsAll }]
}
