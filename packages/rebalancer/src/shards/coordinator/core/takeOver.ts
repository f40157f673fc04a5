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
import type { ClusterMember, CoordinatorStep } from "./coordinatorState.ts"
import { restartListing } from "./hostListing.ts"
import {
  clearTarget,
  ownerOfShard,
  removeOwner,
  setOwner,
  shardsOf,
  type KindState,
  type KindHost
} from "./kindState.ts"

/** Takes note of the members, and asks those that are new or back. */
export const noteMembers = (step: CoordinatorStep, members: ReadonlyArray<ClusterMember>): void => {
  const { state } = step
  for (const { isAlive, node } of members) if (isAlive && state.members.get(node)?.isAlive !== true) want(step, node)
  state.members = new Map(members.map((member) => [member.node, member]))
}

/** Notes the shards that run at this host. The higher token wins. */
export const takeReports = (
  { nowMillis, state }: CoordinatorStep,
  kind: KindState,
  host: KindHost,
  { owned, term }: Renewal
): void => {
  if (term !== state.term) return
  eachToken(owned, kind.settings.shards, (shard, token) => {
    if (token <= (kind.tokens[shard] ?? 0)) return
    const former = ownerOfShard(kind, shard)
    removeOwner(kind, shard, { cause: "orphaned", nowMillis })
    if (former !== undefined) restartListing(former.listing, shardsOf(kind, former))
    clearTarget(kind, shard)
    setOwner(kind, host, { shard, token, cause: "found", nowMillis })
    // A plan that was made before this report took the shard for one without an owner.
    kind.isPlanDue = true
    // An earlier coordinator may have leased it up to now.
    host.listedAtMillis = nowMillis
  })
}
