/** Where the primaries sit and why, in sentences. */
import type { Finding } from "@coterie/election"
import { listed } from "@coterie/election/rules"

import type { PendingFailover } from "../../../../engines/EnginePrimaries.ts"
import { judgeFailovers } from "./placePrimaries.ts"
import type { Replica, ShardRoles } from "./shardRoles.ts"

/**
 * Returns a function that explains one of these shards. `findings` have the commands for servers that share a host or
 * zone, which no failover fixes.
 */
export const shardExplainer = (
  shards: ReadonlyArray<ShardRoles>,
  preferredZone: string | undefined,
  pending: ReadonlyArray<PendingFailover>,
  findings: ReadonlyArray<Finding>
) => {
  const { effect, loadAt } = judgeFailovers(shards, preferredZone)
  const aboutReplica = (shard: ShardRoles, replica: Replica): string => {
    const { name, passedOver, unfit } = replica
    const step = pending.find(({ to }) => to === name)
    if (unfit !== undefined) return `replica ${unfit}`
    if (step === undefined && passedOver !== undefined)
      return `the agents don't promote replica ${name}: it ${passedOver}`
    if (step === undefined) return `a failover to replica ${name} would ${effect(shard, replica)}`
    const { command, reason, waitsFor } = step
    return `replica ${name} should take over, because ${reason}${waitsFor === undefined ? "" : `; ${waitsFor}`}; by hand: ${command}`
  }
  return (shard: ShardRoles): ReadonlyArray<string> => {
    const { name, primary, replicas } = shard
    const shared = findings.filter(
      ({ code, members }) =>
        code.endsWith(".badLayout") && [primary, ...replicas].every((server) => members.includes(server.name))
    )
    return [
      `${primary.name} is the primary of shard ${name}; its ${listed(loadAt(primary)) || "host is unknown"}`,
      ...(replicas.length === 0 ? ["the shard has no replica"] : []),
      ...replicas.map((replica) => aboutReplica(shard, replica)),
      ...shared.map(
        ({ command, remedy, summary }) => `${summary}; ${remedy}${command === undefined ? "" : `: ${command}`}`
      )
    ]
  }
}
