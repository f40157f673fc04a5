/** What a restart asks the agents. */
import { Duration, Effect } from "effect"

import { type Agent, ask } from "../../../cli/client/askAgent.ts"
import { OkToStopApi } from "../../okToStop/api.ts"
import { RestartApi } from "../api.ts"
import { NotYet } from "./waiting.ts"

/** A reading may wait for a member that hangs, and `ok-to-stop` takes two. */
const answerTime = Duration.seconds(15)

/** Asks one of the routes of `api.ts`. */
export const askRestart = <A, E extends { readonly _tag: string; readonly message: string }>(
  question: (routes: Agent<typeof RestartApi>["restart"]) => Effect.Effect<A, E>
) => ask(RestartApi, (agent) => question(agent.restart), answerTime)

/** All members of the engines. */
export const readNodes = Effect.map(
  askRestart((routes) => routes.nodes()),
  ({ nodes }) => nodes
)

/** The node of this name, and the others. An agent that has just started may not know it yet. */
export const readNode = Effect.fnUntraced(function* (name: string) {
  const nodes = yield* readNodes
  const node = nodes.find((one) => one.name === name)
  if (node === undefined) return yield* new NotYet({ reason: `the engine does not list ${name}` })
  return { node, others: nodes.filter((other) => other !== node) }
})

/** Whether the node may stop now. */
export const askOkToStop = (node: string) =>
  ask(OkToStopApi, (agent) => agent.state.okToStop({ query: { node } }), answerTime)
