import { Context, type Effect } from "effect"

import type { LeaderUnavailable } from "../../api/problems.ts"
import type { PlacementRefused } from "./api.ts"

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
  }
>()("@coterie/node-agent/features/replicas/Replicas") {}
