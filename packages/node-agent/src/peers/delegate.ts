/** Work that the agents' leader hands to the agent beside a replica, which may be the leader itself. */
import { CallFailed, Membership, type PeerCall, PeerCalls } from "@coterie/membership"
import { Duration, Effect, Fiber, Stream } from "effect"

import { abandonWhen } from "./abandonCall.ts"

/** A short timeout is meant for the network, and this agent may merely be busy. */
const localTimeoutMin = Duration.seconds(10)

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
  const scope = yield* Effect.scope
  // Work that hangs on this agent's disk cannot be interrupted, and must not hold up the repair of that disk.
  const runHere = (request: Request) => {
    const duration = Duration.max(Duration.fromInputUnsafe(limits?.().timeout ?? peerCall.timeout), localTimeoutMin)
    const orElse = () => {
      const detail = `no answer within ${Duration.format(duration)}`
      return new CallFailed({ peer: membership.self, name: peerCall.name, kind: "timeout", detail })
    }
    return Effect.flatMap(Effect.forkIn(handler(request), scope, { startImmediately: true }), (work) =>
      Fiber.join(work).pipe(
        Effect.onInterrupt(() => Effect.sync(() => work.interruptUnsafe())),
        Effect.timeoutOrElse({ duration, orElse })
      )
    )
  }
  return (agent: string, request: Request): Effect.Effect<Reply, CallFailed | Failure> =>
    agent === membership.self ? runHere(request) : call(calls, agent, request, limits?.())
})

const untilGone = ({ changes }: Membership["Service"], agent: string) =>
  changes.pipe(
    Stream.filter(({ kind, member }) => member.id === agent && ["failed", "left", "restarted"].includes(kind)),
    Stream.runHead,
    Effect.as("its process has ended")
  )
