/** `effect/rpc` over one TCP connection, with its binary format. */
import { connect } from "node:net"

import { NodeSocket, NodeSocketServer } from "@effect/platform-node"
import { Effect, Layer, Scope } from "effect"
import { RpcClient, RpcGroup, RpcSerialization, RpcServer } from "effect/rpc"

import type { CallSystem, Message, Method, Place } from "../CallSystem.ts"
import { inSpan } from "./inSpan.ts"
import { rpcOf } from "./rpcOf.ts"

const groupOf = (method: Method) => RpcGroup.make(rpcOf(method))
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

const systemOf = (isTraced: boolean): CallSystem => ({
  serve: (place, method) => {
    const group = groupOf(method)
    return RpcServer.layer(group, { disableTracing: !isTraced }).pipe(
      Layer.provide(group.toLayer({ Call: (question) => Effect.promise(() => method.handle(question)) })),
      Layer.provide(RpcServer.layerProtocolSocketServer),
      Layer.provide([format, listen(place)]),
      Layer.build,
      forever,
      Effect.runPromise
    )
  },
  connect: (place, method) =>
    Effect.gen(function* () {
      const protocol = yield* Layer.build(Layer.provide(RpcClient.layerProtocolSocket(), [format, dial(place)]))
      const client = yield* Effect.provide(RpcClient.make(groupOf(method), { disableTracing: !isTraced }), protocol)
      const run = Effect.runPromiseWith(yield* Effect.context())
      return (question: Message) => run(isTraced ? inSpan(client.Call(question)) : client.Call(question))
    }).pipe(forever, Effect.runPromise)
})

/** Effect's RPC without tracing. */
export const system = systemOf(false)

/** With each call inside a span. Both processes then make a span for it, and neither exports it. */
export const withTraces = systemOf(true)
