/** Lets every agent report what only the agents' leader knows. */
import { askLeader } from "@coterie/election"
import type { PeerCall } from "@coterie/membership"
import { Effect } from "effect"

import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "./AgentElection.ts"

/**
 * Answers `call` with `here` until the scope closes. Returns a function that sends the request to the leader, and gives
 * `undefined` if no leader responds. Without an election, this agent answers itself.
 */
export const shareFromLeader = Effect.fnUntraced(function* <Request, Reply>(
  call: PeerCall<Request, Reply>,
  here: (request: NoInfer<Request>) => Effect.Effect<NoInfer<Reply>>
) {
  const { calls } = yield* PeerNetwork
  const { election } = yield* AgentElection
  yield* call.serve(calls, here)
  return (request: Request): Effect.Effect<Reply | undefined> =>
    election === undefined
      ? here(request)
      : Effect.orElseSucceed(askLeader(call, { calls, election, here })(request), () => undefined)
})
