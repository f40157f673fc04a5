/** The membership and the election that a test cluster puts below a user's layer. */
import { HeartbeatMembership, Membership, type NodeId, SwimHeartbeats, SwimMembership } from "@coterie/membership"
import { Effect, Layer } from "effect"

import type { VotedUnder } from "../../strategies/leasedQuorum/core/votedUnder.ts"
import { HeartbeatLeaseTransport } from "../../strategies/leasedQuorum/HeartbeatLeaseTransport.ts"
import { LeasedQuorumElection } from "../../strategies/leasedQuorum/LeasedQuorumElection.ts"
import { PromiseStore } from "../../strategies/leasedQuorum/PromiseStore.ts"
import type { TestTransport } from "./testNetwork.ts"
import type { TestNodeServices } from "./testProcess.ts"

const cluster = "test"

/** Stands in for a node's disk. */
const makeVotes = (): PromiseStore["Service"] => {
  let saved = 0
  let votedUnder: VotedUnder | undefined
  const counts = new Map<string, { readonly shards: number; readonly place: string }>()
  return {
    shardCounts: {
      read: (kind) => Effect.sync(() => counts.get(kind)),
      keep: (kind, shards) => Effect.sync(() => void counts.set(kind, { shards, place: "the node's disk" }))
    },
    load: Effect.sync(() => saved),
    loadVoted: Effect.sync(() => votedUnder),
    save: (promised, voted) =>
      Effect.sync(() => {
        saved = Math.max(saved, promised)
        votedUnder = voted ?? votedUnder
      }),
    survivesRestarts: true
  }
}

/** It lies between the membership and the election, so that a leader resigns before it leaves. */
const leaveAtClose = Layer.effectDiscard(Membership.use(({ leave }) => Effect.addFinalizer(() => leave)))

/** The services have their default timing. A node's address is its id, and it keeps its votes between its runs. */
export const makeLibraryNodes = (nodes: ReadonlyArray<NodeId>, voters: ReadonlyArray<NodeId>) => {
  const disks = new Map<NodeId, PromiseStore["Service"]>()
  const peers = nodes.map((id) => ({ id, address: id }))
  return (self: NodeId, transport: TestTransport): Layer.Layer<TestNodeServices> => {
    const votes = disks.get(self) ?? makeVotes()
    disks.set(self, votes)
    const membership =
      "swimTransport" in transport
        ? SwimHeartbeats.layer({ voters }).pipe(
            Layer.provideMerge(SwimMembership.layer({ cluster, self, seeds: nodes, plaintext: true })),
            Layer.provide(transport.swimTransport),
            Layer.orDie
          )
        : HeartbeatMembership.layer({ cluster, self, voters, peers }).pipe(
            Layer.provide(transport.heartbeatTransport),
            Layer.orDie
          )
    return LeasedQuorumElection.layer().pipe(
      Layer.provide([HeartbeatLeaseTransport.layer, Layer.succeed(PromiseStore, votes)]),
      Layer.provide(leaveAtClose),
      Layer.provideMerge(membership),
      Layer.orDie
    )
  }
}
