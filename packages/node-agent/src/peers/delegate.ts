/** Work that the agents' leader hands to the agent beside a replica, which may be the leader itself. */
import { type CallFailed, Membership, type PeerCall, PeerCalls } from "@coterie/membership"
import { type Duration, Effect, Stream } from "effect"

import { abandonWhen } from "./abandonCall.ts"

/**
 * Serves the call until the scope closes, and returns a function that makes it at any agent. That fails as soon as the
 * agent's process has ended. It bypasses the circuit breaker, because a step must know whether an agent responds now.
 */
export const delegate = Effect.fnUntraced(function* <Request, Reply, Failure>(
  peerCall: PeerCall<Request, Reply, Failure>,
  handler: (request: Request) => Effect.Effect<Reply, Failure>,
  limits?: () => { readonly timeout: Duration.Duration }
) {
  const membership = yield* Membership
  const calls = yield* PeerCalls
  yield* peerCall.serve(calls, handler)
  const { call } = abandonWhen(peerCall, (agent) => untilGone(membership, agent))
  return (agent: string, request: Request): Effect.Effect<Reply, CallFailed | Failure> =>
    agent === membership.self ? handler(request) : call(calls, agent, request, limits?.())
})

const untilGone = ({ changes }: Membership["Service"], agent: string) =>
  changes.pipe(
    Stream.filter(({ kind, member }) => member.id === agent && ["failed", "left", "restarted"].includes(kind)),
    Stream.runHead,
    Effect.as("its process has ended")
  )
