/** The routes of decommissions and replacements. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { Caller } from "../../api/Caller.ts"
import { leaderUnavailable } from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { serve } from "../../api/Routes.ts"
import { DecommissionGroup } from "./api.ts"
import type { AskLeader, Request } from "./leaderRequests.ts"

/** Serves each route by a request to the agent that leads. */
export const serveDecommissions = (ask: AskLeader) => {
  const head = Effect.all({ node: Membership.useSync(({ self }) => self), asOf })
  const one = Effect.fnUntraced(function* (request: (by: string) => Request) {
    const [progress] = yield* ask(request((yield* Caller).who.slice(0, 128)))
    if (progress === undefined) return yield* leaderUnavailable({ detail: "the leader answered without a report" })
    return { schema: "decommission/v1" as const, ...(yield* head), ...progress }
  })
  return serve(DecommissionGroup, {
    decommissions: Effect.fnUntraced(function* () {
      return {
        schema: "decommissions/v1" as const,
        ...(yield* head),
        operations: yield* ask({ _tag: "list" })
      }
    }),
    progress: ({ params }) => one(() => ({ _tag: "show", node: params.id })),
    decommission: ({ params, payload }) => one((by) => ({ _tag: "begin", node: params.id, by, request: payload })),
    cancel: ({ params }) => one((by) => ({ _tag: "cancel", node: params.id, by })),
    recommission: ({ params }) => one((by) => ({ _tag: "recommission", node: params.id, by }))
  })
}
