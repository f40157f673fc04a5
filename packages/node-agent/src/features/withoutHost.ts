/** What `coterie` says about replicas while it has no host. */
import { Effect, Layer } from "effect"

import { serveNotThere } from "../api/Routes.ts"
import { DisksApi } from "./processHost/api.ts"
import { GroupBackupApi, GroupListApi, ReplicasApi } from "./replicas/api/routes.ts"

export const offLayer = Layer.effectDiscard(
  Effect.forEach([ReplicasApi, GroupListApi, GroupBackupApi, DisksApi], (routes) =>
    serveNotThere(routes, "this agent runs no replicas; set replicas.host")
  )
)
