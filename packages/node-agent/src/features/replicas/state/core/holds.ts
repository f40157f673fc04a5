/**
 * Says why the agents themselves keep replicas stopped. From outside, such a group looks as if it had lost its voters,
 * but starting or recovering them would not help. So every command gives this reason and its remedy instead.
 */
import { fewOf, formatBytes, shellLine } from "@coterie/election/rules"

import { isSuspended } from "../../model/core/groupSettings.ts"
import { isWithdrawn, type ReportedReplica } from "../../model/core/lifecycle/ReplicaState.ts"
import type { Tenancy } from "../../model/records.ts"
import { exceedsLimit, ownReplicas } from "../../tenants/core/limits.ts"
import type { CoordinatedGroup } from "./groupStatus.ts"

export const raiseLimit = (group: string): string =>
  `raise the limit with ${shellLine(["coterie", "group", "set", group])} --max-size SIZE`

const forLimit = (group: string, { maxBytes = 0 }: Tenancy): string =>
  `group ${group} is suspended, because it has exceeded its limit of ${formatBytes(maxBytes)}; ${raiseLimit(group)}, or restore or delete the group`

const forRoom = (replicas: ReadonlyArray<ReportedReplica>): string | undefined => {
  const nodes = new Set(replicas.flatMap(({ awaitsRoom, node }) => (awaitsRoom === true ? node : [])))
  return nodes.size === 0
    ? undefined
    : `a full disk has stopped the replicas on ${fewOf([...nodes].toSorted())}, and they start again by themselves once there is room; free some space there, or add some`
}

/**
 * For replicas that do not respond, by the nodes' reports alone. The caller leaves out those of nodes that do not
 * respond.
 */
export const holdOfReplicas = (replicas: ReadonlyArray<ReportedReplica>): string | undefined => {
  const limited = replicas.find((one) => !isWithdrawn(one.localState) && (one.isOverLimit === true || isSuspended(one)))
  return limited?.tenancy === undefined ? forRoom(replicas) : forLimit(limited.group, limited.tenancy)
}

/** Undefined unless a replica of the group is held back. */
export const holdOf = (status: CoordinatedGroup): string | undefined => {
  const { group, registered } = status
  const { tenancy } = registered ?? {}
  const isLimited = tenancy !== undefined && (isSuspended(registered) || exceedsLimit(status, tenancy))
  return isLimited ? forLimit(group, tenancy) : forRoom(ownReplicas(status))
}
