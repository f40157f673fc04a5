/** What `coterie` says about replicas while it has no host. */
import { Layer } from "effect"

import { serveNotThere } from "../api/Routes.ts"
import { ReplicasApi } from "./replicas/api.ts"

export const offLayer = Layer.effectDiscard(
  serveNotThere(ReplicasApi, "this agent runs no replicas; set replicas.host")
)
