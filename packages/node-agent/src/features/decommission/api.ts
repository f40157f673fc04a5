/** Routes that take nodes out for good. */
import { NodeId } from "@coterie/membership"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { LeaderUnavailable, MutationRefused, NotThere } from "../../api/problems.ts"
import {
  DecommissionReport,
  DecommissionRequest,
  DecommissionsReport,
  QuorumRecoveryReport,
  QuorumRecoveryRequest
} from "./responses.ts"

/** The operation is not safe, or another one is in progress; nothing was changed. `detail` has a line for each blocker. */
export class DecommissionRefused extends HttpApiError.Problem<DecommissionRefused>()("DecommissionRefused", {
  type: "urn:coterie:decommission-refused",
  status: 409,
  title: "The node cannot be taken out now"
}) {}

const path = "/v1/members/:id/decommission"
const one = {
  params: { id: NodeId },
  success: DecommissionReport,
  error: [DecommissionRefused, LeaderUnavailable, MutationRefused, NotThere]
} as const

export const DecommissionGroup = HttpApiGroup.make("decommission")
  .add(
    HttpApiEndpoint.get("decommissions", "/v1/decommissions", {
      success: DecommissionsReport,
      error: one.error
    }).annotateMerge(describe("The decommission or replacement under way, and the latest finished ones.")),
    HttpApiEndpoint.get("progress", path, one).annotateMerge(
      describe("How far a node's decommission or replacement is, and what it waits for.")
    ),
    HttpApiEndpoint.post("decommission", path, { ...one, payload: DecommissionRequest }).annotateMerge(
      describe(
        "Check, then begin to take a node out for good or to replace it. A repeated request returns the same operation."
      )
    ),
    HttpApiEndpoint.post("cancel", `${path}/cancel`, one).annotateMerge(
      describe("Stop the operation, and undo what can be undone.")
    ),
    HttpApiEndpoint.delete("recommission", path, one).annotateMerge(
      describe("Let a decommissioned node take work again. This adds no member to an engine.")
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Nodes that leave for good." }))

/** The agents have a majority, or it is not clear which of them are gone; nothing was changed. */
export class RecoveryRefused extends HttpApiError.Problem<RecoveryRefused>()("RecoveryRefused", {
  type: "urn:coterie:recovery-refused",
  status: 409,
  title: "The agents' quorum cannot be recovered now"
}) {}

export const QuorumGroup = HttpApiGroup.make("quorum")
  .add(
    HttpApiEndpoint.post("recover", "/v1/quorum/recover", {
      payload: QuorumRecoveryRequest,
      success: QuorumRecoveryReport,
      error: [MutationRefused, RecoveryRefused]
    }).annotateMerge(
      describe("Make the surviving agents the only voters. It needs no leader, and is refused while there is one.")
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "The agents' own majority." }))
