/** Other features place, create and change groups through this service. */
import { Context, type Effect } from "effect"

import type { EngineUnavailable, LeaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import type { GroupChangeRefused, PlacementRefused } from "./model/errors.ts"
import type { EndpointsReport } from "./model/responses.ts"

/** Resolves once the decision is recorded, with sentences that say what it gives up. */
type Decided = Effect.Effect<ReadonlyArray<string>, GroupChangeRefused | LeaderUnavailable | MutationRefused | NotThere>

/** Places, creates and changes groups. A feature that is listed after `replicas` can use it. */
export class Replicas extends Context.Service<
  Replicas,
  {
    /**
     * Says on which nodes, and under which names, to bootstrap a new group. The coordinator gives the same response for
     * a minute. Fails with `PlacementRefused` if a node has a replica of the group, or too few nodes can take one.
     */
    place(
      group: string,
      replicas: number
    ): Effect.Effect<
      ReadonlyArray<{ readonly node: string; readonly name: string }>,
      LeaderUnavailable | PlacementRefused
    >
    /** As `coterie group recover GROUP --from NODE --yes`. */
    recover(group: string, survivor: { readonly from: string; readonly again?: boolean }): Decided
    /** As `coterie group discard GROUP NODE --yes`. */
    discard(group: string, replica: { readonly node: string }): Decided
    /** As `coterie group create GROUP --detach`. This, `set` and `delete` need a host with a `founder`. */
    create(group: string, wanted?: { readonly replicas?: number; readonly profile?: string }): Decided
    /** As `coterie group set GROUP --detach`. */
    set(group: string, wanted: { readonly replicas: number }): Decided
    /** As `coterie group delete GROUP --yes`. */
    delete(group: string): Decided
    /** As `coterie group endpoints GROUP`. */
    endpoints(group: string): Effect.Effect<Omit<typeof EndpointsReport.Type, "schema">, EngineUnavailable | NotThere>
  }
>()("@coterie/node-agent/features/replicas/Replicas") {}
