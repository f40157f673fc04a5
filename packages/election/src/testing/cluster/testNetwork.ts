/** The network of a test cluster, and each node's membership on it. */
import {
  HeartbeatMembership,
  type Heartbeats,
  HeartbeatTransport,
  type Membership,
  type NodeId,
  type PeerCalls,
  type Refusal,
  SwimHeartbeats,
  SwimMembership,
  SwimTransport
} from "@coterie/membership"
import { makeMemoryNetwork, makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { Effect, Fiber, FiberSet, Layer, type Scope } from "effect"

import { makeTestStreams } from "./testStreams.ts"

/** One kind of membership, with its default timing. A node's address is its id. */
export interface TestNetwork {
  /** Takes the node's address until the scope closes, and returns the membership that uses it. */
  attach(self: NodeId): Effect.Effect<Layer.Layer<Membership | Heartbeats | PeerCalls>, never, Scope.Scope>
  cut(from: NodeId, to: NodeId): Effect.Effect<void>
  heal(from: NodeId, to: NodeId): Effect.Effect<void>
}

interface Members {
  readonly nodes: ReadonlyArray<NodeId>
  readonly voters: ReadonlyArray<NodeId>
}

const cluster = "test"

const stopped: Refusal = { _tag: "Refusal", reason: "not_serving", detail: "this node has stopped" }

const swim = Effect.fnUntraced(function* ({
  nodes,
  voters
}: Members): Effect.fn.Return<TestNetwork, never, Scope.Scope> {
  const network = yield* makeSwimMemoryNetwork
  const streams = makeTestStreams()
  return {
    attach: Effect.fnUntraced(function* (self) {
      const transport = { ...(yield* network.endpoint(self)), streams: yield* streams.listen(self) }
      return SwimHeartbeats.layer({ voters }).pipe(
        Layer.provideMerge(SwimMembership.layer({ cluster, self, seeds: nodes, plaintext: true })),
        Layer.provide(Layer.succeed(SwimTransport, transport)),
        Layer.orDie
      )
    }),
    cut: (from, to) =>
      Effect.sync(() => {
        network.cut(from, to)
        streams.cut(from, to)
      }),
    heal: (from, to) =>
      Effect.sync(() => {
        network.mend(from, to)
        streams.heal(from, to)
      })
  }
})

const heartbeats = Effect.fnUntraced(function* ({ nodes, voters }: Members): Effect.fn.Return<TestNetwork> {
  const network = yield* makeMemoryNetwork
  const streams = makeTestStreams()
  const peers = nodes.map((id) => ({ id, address: id }))
  return {
    attach: Effect.fnUntraced(function* (self) {
      const transport = { ...(yield* network.endpoint(self)), streams: yield* streams.listen(self) }
      return HeartbeatMembership.layer({ cluster, self, voters, peers }).pipe(
        Layer.provide(Layer.succeed(HeartbeatTransport, servedByOwnFibers(transport))),
        Layer.orDie
      )
    }),
    cut: (from, to) => Effect.map(network.cut(from, to), () => streams.cut(from, to)),
    heal: (from, to) => Effect.map(network.heal(from, to), () => streams.heal(from, to))
  }
})

/**
 * The network runs a handler on the caller's fiber, where it would outlive a crash of its node, and halt with the
 * caller.
 */
const servedByOwnFibers = (transport: HeartbeatTransport["Service"]): HeartbeatTransport["Service"] => ({
  ...transport,
  serve: Effect.fnUntraced(function* (handler) {
    const run = yield* FiberSet.makeRuntime()
    yield* transport.serve((request) =>
      Effect.suspend(() => Fiber.join(run(Effect.exit(handler(request))))).pipe(
        Effect.catchCause(() => Effect.succeed(Effect.succeed(stopped))),
        Effect.flatten
      )
    )
  })
})

/** The networks, by the kind of membership. */
export const testNetworks = { swim, heartbeats }
