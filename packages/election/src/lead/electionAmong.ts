/** An election of processes that only know each other. */
import { HeartbeatMembership, type NodeId } from "@coterie/membership"
import { HttpTransport, makeHttpSeal } from "@coterie/membership/transport/http"
import { Duration, Effect, Layer, Redacted } from "effect"

import { FilePromiseStore } from "../strategies/leasedQuorum/FilePromiseStore.ts"
import { HeartbeatLeaseTransport } from "../strategies/leasedQuorum/HeartbeatLeaseTransport.ts"
import { LeasedQuorumElection } from "../strategies/leasedQuorum/LeasedQuorumElection.ts"
import { secretKey } from "./secretKey.ts"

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

/** Whom a process trusts. Without a `secret`, that is anyone. */
export interface Trust {
  readonly secret: string | undefined
  readonly plaintext: boolean | undefined
}

/**
 * Elects among processes that reach each other over HTTP, and offers what it stands on; this one listens where the
 * others expect it.
 */
export const electionAmong = (voters: Voters & Trust) => Layer.provide(electionOver(voters), peerTransport(voters))

/** Listens where the other peers expect this one. */
export const peerTransport = ({ peers, plaintext, secret, self }: Pick<Voters, "peers" | "self"> & Trust) =>
  Layer.unwrap(
    Effect.gen(function* () {
      const listen = listenAt({ peers, self })
      if (secret === undefined) return HttpTransport.layerListening({ listen })
      const key = Redacted.make(secretKey(secret).toString("base64"))
      // The label is part of the protocol. A key of 32 bytes is always valid.
      const seal = yield* Effect.orDie(
        makeHttpSeal({ cluster: "runShards", self, keys: [key], acceptPlaintext: plaintext })
      )
      return HttpTransport.layerListening({ listen, seal })
    })
  )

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
