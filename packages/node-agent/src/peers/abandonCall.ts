/** A slow call to an agent that was killed gets no answer, and its timeout is too long to wait for. */
import { CallFailed, type PeerCall } from "@coterie/membership"
import { Effect } from "effect"

/** The same call, which fails as soon as `reasonToAbandon` returns. The peer may or may not have handled it by then. */
export const abandonWhen = <Request, Reply, Failure>(
  peerCall: PeerCall<Request, Reply, Failure>,
  reasonToAbandon: (peer: string) => Effect.Effect<string>
): PeerCall<Request, Reply, Failure> => ({
  ...peerCall,
  call: (calls, peer, request, limits) =>
    Effect.raceFirst(
      Effect.flatMap(
        reasonToAbandon(peer),
        (detail) => new CallFailed({ peer, name: peerCall.name, kind: "timeout", detail })
      ),
      peerCall.call(calls, peer, request, limits)
    )
})
