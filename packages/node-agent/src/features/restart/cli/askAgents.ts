/** What a restart asks the agents. */
import { Duration, Effect } from "effect"

import { type Agent, ask } from "../../../cli/client/askAgent.ts"
import { DecommissionGroup } from "../../decommission/api.ts"
import { isUnderWay } from "../../drain/intents/Operation.ts"
import { RestartApi } from "../api.ts"

/** A reading may wait for a member that hangs. */
const answerTime = Duration.seconds(15)

/** Asks one of the routes of `api.ts`. */
export const askRestart = <A, E extends { readonly _tag: string; readonly message: string }>(
  question: (routes: Agent<typeof RestartApi>["restart"]) => Effect.Effect<A, E>,
  needs = answerTime
) => ask(RestartApi, (agent) => question(agent.restart), needs)

/** The node that is being decommissioned or replaced, if there is one. Agents without that feature have none. */
export const askLeavingNode = ask(DecommissionGroup, (agent) => agent.decommission.decommissions()).pipe(
  Effect.map(({ operations }) => operations.find(isUnderWay)?.member),
  Effect.orElseSucceed(() => undefined)
)
