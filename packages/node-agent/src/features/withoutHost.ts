/** What `coterie` says about replicas while it has no host. */
import { Effect, Layer } from "effect"

import { serveNotThere } from "../api/Routes.ts"
import { GroupBackupApi, GroupListApi, ReplicasApi } from "./replicas/api/routes.ts"

export const offLayer = Layer.effectDiscard(
  Effect.forEach([ReplicasApi, GroupListApi, GroupBackupApi], (routes) =>
    serveNotThere(routes, "this agent runs no replicas; set replicas.host")
  )
)
