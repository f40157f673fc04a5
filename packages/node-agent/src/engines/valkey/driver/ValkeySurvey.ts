/**
 * What every server of a Valkey or Redis Cluster says about itself and about the others: the facts from which its
 * health is judged.
 */
import { Context, type Duration, type Effect } from "effect"

import type { ClusterSurvey } from "./ClusterSurvey.ts"
import type { ClusterUnreachable } from "./readCluster.ts"

/** Surveys a cluster. It writes nothing. */
export class ValkeySurvey extends Context.Service<
  ValkeySurvey,
  {
    /**
     * Asks all servers at once, and returns within `timeout`. Fails only when no server says what the cluster is.
     * `countsKeys` also reads a line for each slot, the users, and more settings.
     */
    take(
      timeout: Duration.Duration,
      options?: { readonly countsKeys?: boolean | undefined }
    ): Effect.Effect<ClusterSurvey, ClusterUnreachable>
    /** Whether these servers list an agent of Coterie among their clients. */
    readonly showsAgents: (addresses: ReadonlyArray<string>) => Effect.Effect<boolean>
  }
>()("@coterie/rebalancer/engine/valkey/ValkeySurvey") {}
