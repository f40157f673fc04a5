/** Routes that change who is a member. */
import { NodeId } from "@coterie/membership"
import { HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"

import { describe } from "../../api/parameters.ts"
import { MutationRefused, NotThere } from "../../api/problems.ts"
import { ForceLeaveReport, MemberNotDead, MembersReport } from "./responses.ts"

export const MembersGroup = HttpApiGroup.make("members")
  .add(
    HttpApiEndpoint.post("forceLeave", "/v1/members/:id/force-leave", {
      params: { id: NodeId },
      success: ForceLeaveReport,
      error: [MutationRefused, NotThere, MemberNotDead]
    }).annotateMerge(
      describe(
        "With SWIM: mark a dead member as left on all nodes. If it is in fact alive, it rejoins as a new member."
      )
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Who is in the cluster." }))

export const MemberListApi = HttpApiGroup.make("state").add(
  HttpApiEndpoint.get("members", "/v1/members", { success: MembersReport }).annotateMerge(
    describe("Every member as this node sees it.")
  )
)
