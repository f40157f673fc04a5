/** The refusals of the coordinator. They travel between agents, and are responses of the API. */
import { HttpApiError } from "effect/http-api"

import { NotThere } from "../../../api/problems.ts"

/** The group exists already, or too few nodes can take a replica. */
export class PlacementRefused extends HttpApiError.Problem<PlacementRefused>()("PlacementRefused", {
  type: "urn:coterie:placement-refused",
  status: 409,
  title: "The group cannot be placed"
}) {}

/** The change to the group is not possible now. */
export class GroupChangeRefused extends HttpApiError.Problem<GroupChangeRefused>()("GroupChangeRefused", {
  type: "urn:coterie:group-change-refused",
  status: 409,
  title: "The group cannot be changed now"
}) {}

export const refuse = (detail: string) => new GroupChangeRefused({ detail })

export const noSuchGroup = (group: string) =>
  new NotThere({ detail: `there is no group ${group}; coterie replicas lists the groups` })
