/** The gate over a cluster: it holds sweeps back while slots move or the cluster is not settled. */
import { Effect } from "effect"

import type { ElectionGate } from "../../sweep/ElectionGate.ts"
import type { ClusterView } from "./core/clusterView.ts"
import type { Cluster } from "./makeCluster.ts"

/**
 * Makes the port. `moving` tells how many slots this process moves; `noteResumes` hears what is seen while there are
 * none.
 */
export const makeGate = (
  cluster: Cluster,
  moving: () => number,
  noteResumes: (view: ClusterView) => Effect.Effect<void>
): ElectionGate["Service"] => {
  const anyGroupElecting = Effect.gen(function* () {
    if (moving() > 0) return { group: "moves", detail: `${moving()} slots are on their way` }
    const view = yield* cluster.observe
    // Moves may have begun during the look.
    if (moving() === 0) yield* noteResumes(view)
    const detail = yield* cluster.obstacleIn(view)
    return detail === undefined ? undefined : { group: "valkey", detail }
  }).pipe(Effect.catch(({ message }) => Effect.succeed({ group: "valkey", detail: message })))
  return { anyGroupElecting }
}
