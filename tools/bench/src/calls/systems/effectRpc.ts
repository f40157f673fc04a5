/** `effect/rpc` over one TCP connection, with its binary format and without tracing. */
import { connect } from "node:net"

import { NodeSocket, NodeSocketServer } from "@effect/platform-node"
import { Effect, Layer, Scope } from "effect"
import { RpcClient, RpcGroup, RpcSerialization, RpcServer } from "effect/rpc"

import { type CallSystem, handle, type Place } from "../CallSystem.ts"
import { Deposit } from "./deposit.ts"

const group = RpcGroup.make(Deposit)
const format = RpcSerialization.layerSchemaBinary()
const forever = Scope.provide(Scope.makeUnsafe())

const address = ({ port }: Place) => ({ host: "127.0.0.1", port, noDelay: true })
const listen = (place: Place) =>
  place.tls === undefined
    ? NodeSocketServer.layer(address(place))
    : NodeSocketServer.layerTls({ ...address(place), ...place.tls })
const dial = (place: Place) =>
  place.tls === undefined
    ? NodeSocket.layerNet(address(place))
    : NodeSocket.layerTls({ socket: connect(address(place)), host: "127.0.0.1", ca: place.tls.cert })

/** Effect's RPC. */
export const system: CallSystem = {
  serve: (place) =>
    RpcServer.layer(group, { disableTracing: true }).pipe(
      Layer.provide(group.toLayer({ Deposit: (question) => Effect.promise(() => handle(question)) })),
      Layer.provide(RpcServer.layerProtocolSocketServer),
      Layer.provide([format, listen(place)]),
      Layer.build,
      forever,
      Effect.runPromise
    ),
  connect: (place) =>
    Effect.gen(function* () {
      const protocol = yield* Layer.build(Layer.provide(RpcClient.layerProtocolSocket(), [format, dial(place)]))
      const client = yield* Effect.provide(RpcClient.make(group, { disableTracing: true }), protocol)
      const run = Effect.runPromiseWith(yield* Effect.context())
      return (question: Parameters<typeof handle>[0]) => run(client.Deposit(question))
    }).pipe(forever, Effect.runPromise)
}
