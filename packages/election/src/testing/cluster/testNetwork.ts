/** The network of a test cluster. */
import { HeartbeatTransport, type Refusal, SwimTransport } from "@coterie/membership"
import { makeMemoryNetwork, makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { Effect, Fiber, FiberSet, Layer, type Scope } from "effect"

import { makeTestStreams } from "./testStreams.ts"

/** A node's end of the network. */
export type TestTransport =
  | { readonly swimTransport: Layer.Layer<SwimTransport> }
  | { readonly heartbeatTransport: Layer.Layer<HeartbeatTransport> }

/** The network for one kind of membership. */
interface TestNetwork {
  /** Takes the address until the scope closes. */
  attach(address: string): Effect.Effect<TestTransport, never, Scope.Scope>
  cut(from: string, to: string): Effect.Effect<void>
  heal(from: string, to: string): Effect.Effect<void>
}

const stopped: Refusal = { _tag: "Refusal", reason: "not_serving", detail: "this node has stopped" }

const swim = Effect.map(makeSwimMemoryNetwork, (network): TestNetwork => {
  const streams = makeTestStreams()
  return {
    attach: Effect.fnUntraced(function* (address) {
      const transport = { ...(yield* network.endpoint(address)), streams: yield* streams.listen(address) }
      return { swimTransport: Layer.succeed(SwimTransport, transport) }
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

const heartbeats = Effect.map(makeMemoryNetwork, (network): TestNetwork => {
  const streams = makeTestStreams()
  return {
    attach: Effect.fnUntraced(function* (address) {
      const transport = { ...(yield* network.endpoint(address)), streams: yield* streams.listen(address) }
      return { heartbeatTransport: Layer.succeed(HeartbeatTransport, servedByOwnFibers(transport)) }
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
