/** Which agent runs on the node of a replica, as far as names and addresses tell. */
import { nodeOfReplica } from "@coterie/election/rules"

import { hostOf } from "./hostOf.ts"

/** An agent or a replica. */
export interface Located {
  readonly id: string
  /** host:port or a URL; undefined or empty when it is not known. */
  readonly address: string | undefined
}

/**
 * Finds the member on a replica's node: the member that the replica is named after, otherwise the only member on its
 * host. Undefined if several members share the host.
 */
export const colocatedMember = <M extends Located>(
  members: ReadonlyArray<M>
): ((replica: Located) => M | undefined) => {
  const byHost = Map.groupBy(members, ({ address }) => hostOf(address))
  const byId = new Map(members.map((member) => [member.id, member]))
  return (replica) => {
    const named = byId.get(nodeOfReplica(replica.id, byId) ?? replica.id)
    if (named !== undefined) return named
    const host = hostOf(replica.address)
    const [only, ...others] = (host === undefined ? undefined : byHost.get(host)) ?? []
    return others.length === 0 ? only : undefined
  }
}
