/** An election of processes that only know each other. */
import { HeartbeatMembership, type NodeId } from "@coterie/membership"
import { HttpTransport } from "@coterie/membership/transport/http"
import { Duration, Layer } from "effect"

import { FilePromiseStore } from "../strategies/leasedQuorum/FilePromiseStore.ts"
import { HeartbeatLeaseTransport } from "../strategies/leasedQuorum/HeartbeatLeaseTransport.ts"
import { LeasedQuorumElection } from "../strategies/leasedQuorum/LeasedQuorumElection.ts"

/** Beats in the time of a lease. */
const beatsPerLease = 4

/** Who elects, and where this process keeps its promises. */
interface Voters {
  readonly cluster: string
  readonly lease: Duration.Duration | undefined
  readonly peers: Readonly<Record<string, string>>
  readonly self: NodeId
  readonly stateFile: string
}

/**
 * Elects among processes that reach each other over HTTP, and offers what it stands on; this one listens where the
 * others expect it.
 */
export const electionAmong = (voters: Voters) =>
  Layer.provide(electionOver(voters), HttpTransport.layerListening({ listen: listenAt(voters) }))

/** The same over a `HeartbeatTransport` of your own. */
export const electionOver = ({ cluster, lease = Duration.seconds(4), peers, self, stateFile }: Voters) =>
  LeasedQuorumElection.layer({ lease }).pipe(
    Layer.provide([HeartbeatLeaseTransport.layer, FilePromiseStore.layer(stateFile)]),
    Layer.provideMerge(
      HeartbeatMembership.layer({
        cluster,
        self,
        peers: Object.entries(peers).map(([id, address]) => ({ id, address })),
        interval: Duration.divideUnsafe(lease, beatsPerLease),
        deadAfter: lease
      })
    )
  )

/** Where the other peers expect this one. */
export const listenAt = ({ peers, self }: Pick<Voters, "peers" | "self">) => {
  const { hostname, port } = new URL(peers[self] ?? "")
  return { host: hostname.replace(/^\[(.*)\]$/, "$1"), port: Number(port) }
}
