/** The route of `coterie accept-disk`. */
import { NodeId } from "@coterie/membership"
import { Schema } from "effect"
import { HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { MutationRefused } from "../../api/problems.ts"
import { NamedReplicas } from "../../api/profiles.ts"

export const AcceptedDisk = Schema.Struct({
  schema: Schema.Literal("accepted-disk/v1"),
  node: Schema.String,
  /** The replicas that were on the old disk. */
  lost: NamedReplicas
})

export const DisksApi = HttpApiGroup.make("disks")
  .add(
    HttpApiEndpoint.post("accept", "/v1/members/:id/disk/accept", {
      params: { id: NodeId },
      success: AcceptedDisk,
      error: MutationRefused
    }).annotateMerge(describe("Let a node use a new disk in place of its missing data directory."))
  )
  .annotateMerge(OpenApi.annotations({ description: "The disks of the built-in host." }))
