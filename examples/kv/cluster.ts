/** The membership and the election of one node. */
import { FilePromiseStore, HeartbeatLeaseTransport, LeasedQuorumElection } from "@coterie/election"
import { Membership, Reachability, SwimHeartbeats, SwimMembership } from "@coterie/membership"
import { UdpTransport } from "@coterie/membership/transport/udp"
import { Effect, Layer } from "effect"

const voters = ["a", "b", "c"]

// Layers close from the top down, so a leader resigns before it leaves.
const leaveAtStop = Layer.effectDiscard(Membership.use(({ leave }) => Effect.addFinalizer(() => leave)))

export const cluster = (self: string, port: number, seeds: Array<string>) =>
  LeasedQuorumElection.layer().pipe(
    Layer.provide([HeartbeatLeaseTransport.layer, FilePromiseStore.layer(`promise-${self}.json`)]),
    Layer.provide(leaveAtStop),
    Layer.provideMerge([SwimHeartbeats.layer({ voters }), Reachability.layer()]),
    Layer.provideMerge(SwimMembership.layer({ cluster: "kv", self, seeds, plaintext: true })),
    Layer.provide(UdpTransport.layer({ port }))
  )
