/**
 * How a new coordinator learns the owners. It asks every host, and trusts a report only once that host no longer obeys
 * an earlier coordinator.
 *
 * An older report may be out of date, because the shard may have moved since. It is ignored, and the host reports again
 * shortly.
 */
import type { Renewal } from "../../core/messages.ts"
import { eachToken } from "../../core/tokenList.ts"
import { want } from "./askToRenew.ts"
import type { ClusterMember, CoordinatorTurn } from "./coordinatorState.ts"
import { restartListing } from "./hostListing.ts"
import { clearTarget, ownerOfShard, removeOwner, setOwner, shardsOf, type Space, type SpaceHost } from "./space.ts"

/** Takes note of the members, and asks those that are new or back. */
export const noteMembers = (turn: CoordinatorTurn, members: ReadonlyArray<ClusterMember>): void => {
  const { state } = turn
  for (const { isAlive, node } of members) if (isAlive && state.members.get(node)?.isAlive !== true) want(turn, node)
  state.members = new Map(members.map((member) => [member.node, member]))
}

/** Notes the shards that run at this host. The higher token wins. */
export const takeReports = (
  { nowMillis, state }: CoordinatorTurn,
  space: Space,
  host: SpaceHost,
  { owned, term }: Renewal
): void => {
  if (term !== state.term) return
  eachToken(owned, space.settings.shards, (shard, token) => {
    if (token <= (space.tokens[shard] ?? 0)) return
    const former = ownerOfShard(space, shard)
    removeOwner(space, shard, { cause: "orphaned", nowMillis })
    if (former !== undefined) restartListing(former.listing, shardsOf(space, former))
    clearTarget(space, shard)
    setOwner(space, host, { shard, token, cause: "found", nowMillis })
    // A plan that was made before this report took the shard for one without an owner.
    space.isPlanDue = true
    // An earlier coordinator may have leased it up to now.
    host.listedAtMillis = nowMillis
  })
}
