/** How the built-in tables ask the agent. */
import { Duration, Effect } from "effect"
import type { HttpApiGroup } from "effect/http-api"

import { type Agent, ask } from "../cli/client/askAgent.ts"
import type { Rows } from "./Table.ts"

/** Longer than an agent waits for a leader, so that its own explanation arrives. */
const requestTimeout = Duration.seconds(15)

/** Asks for a report and makes rows of it. A part of the agent that is switched off has no rows. */
export const askForRows = <
  Group extends HttpApiGroup.Constraint,
  Report,
  E extends { readonly _tag: string; readonly message: string },
  Row
>(
  routes: Group,
  question: (agent: Agent<Group>) => Effect.Effect<Report, E>,
  rowsOf: (report: Report) => Rows<Row>
) =>
  ask(
    routes,
    (agent) =>
      Effect.matchEffect(question(agent), {
        onSuccess: (report) => Effect.succeed(rowsOf(report)),
        onFailure: (error): Effect.Effect<Rows<Row>, E> =>
          error._tag === "NotThere" ? Effect.succeed({ rows: [] }) : Effect.fail(error)
      }),
    requestTimeout
  )
