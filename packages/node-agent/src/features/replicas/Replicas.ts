import { Context, type Effect } from "effect"

import type { LeaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import type { GroupChangeRefused, PlacementRefused } from "./api.ts"

/** Resolves once the decision is recorded, with sentences that say what it gives up. */
type Decided = Effect.Effect<
  ReadonlyArray<string>,
  GroupChangeRefused | LeaderUnavailable | MutationRefused | NotThere
>

/** What the feature `replicas` offers to the features after it. */
export class Replicas extends Context.Service<
  Replicas,
  {
    /**
     * Says on which nodes, and under which names, to bootstrap a new group. The coordinator gives the same response for a minute. Fails with
     * `PlacementRefused` if a node has a replica of the group, or too few nodes can take one.
     */
    place(
      group: string,
      replicas: number
    ): Effect.Effect<
      ReadonlyArray<{ readonly node: string; readonly name: string }>,
      LeaderUnavailable | PlacementRefused
    >
    /** As `coterie group recover GROUP --from NODE --yes`. */
    recover(group: string, survivor: { readonly from: string }): Decided
    /** As `coterie group discard GROUP NODE --yes`. */
    discard(group: string, replica: { readonly node: string }): Decided
  }
>()("@coterie/node-agent/features/replicas/Replicas") {}
