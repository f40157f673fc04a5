/** `effect/rpc` over one TCP connection, with its binary format, without tracing and without encryption. */
import { NodeSocket, NodeSocketServer } from "@effect/platform-node"
import { Effect, Layer, Scope } from "effect"
import { RpcClient, RpcGroup, RpcSerialization, RpcServer } from "effect/rpc"

import { type CallSystem, handle } from "../CallSystem.ts"
import { Deposit } from "./deposit.ts"

const group = RpcGroup.make(Deposit)
const format = RpcSerialization.layerSchemaBinary()
const forever = Scope.provide(Scope.makeUnsafe())

/** Effect's RPC. */
export const system: CallSystem = {
  serve: ({ port }) =>
    RpcServer.layer(group, { disableTracing: true }).pipe(
      Layer.provide(group.toLayer({ Deposit: (question) => Effect.promise(() => handle(question)) })),
      Layer.provide(RpcServer.layerProtocolSocketServer),
      Layer.provide([format, NodeSocketServer.layer({ host: "127.0.0.1", port, noDelay: true })]),
      Layer.build,
      forever,
      Effect.runPromise
    ),
  connect: ({ port }) =>
    Effect.gen(function* () {
      const protocol = yield* Layer.build(
        Layer.provide(RpcClient.layerProtocolSocket(), [
          format,
          NodeSocket.layerNet({ host: "127.0.0.1", port, noDelay: true })
        ])
      )
      const client = yield* Effect.provide(RpcClient.make(group, { disableTracing: true }), protocol)
      const run = Effect.runPromiseWith(yield* Effect.context())
      return (question: Parameters<typeof handle>[0]) => run(client.Deposit(question))
    }).pipe(forever, Effect.runPromise)
}
