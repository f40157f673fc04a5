/** Finds a group that still sends its log to an address. A new replica there would get that group's data. */
import type { HostedReplica } from "@coterie/rebalancer/replicas"

import { isShunned } from "./ownRecord.ts"
import type { Sources } from "./Sources.ts"

/** The replica's own group counts only through its doubtful replicas, because a fresh reading shows the addresses of its members. */
export const groupThatLists = (
  { group: own, peerAddress }: HostedReplica,
  { identities, nodes }: Sources
): string | undefined => {
  for (const [group, { addresses }] of identities)
    if (group !== own && addresses.includes(peerAddress)) return group
  for (const { holdings } of nodes.values())
    for (const [group, { records }] of holdings)
      if (
        records.some(
          (one) => one.addresses?.includes(peerAddress) === true && (group !== own || isShunned(one))
        )
      )
        return group
  return undefined
}
