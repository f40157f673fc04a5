/** A node's API without a port: Node's own HTTP client and server, joined by streams in memory. */
import { Agent, createServer, type Server } from "node:http"
import { type Duplex, duplexPair } from "node:stream"

import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { Effect, Layer } from "effect"
import { HttpServer } from "effect/http"
import { NetAddress } from "effect/net"

const address = NetAddress.inetAddressFromIpStringUnsafe("127.0.0.1", 7480)

/** The URL that every node's API has for its clients. No request reaches this port. */
export const apiUrl = HttpServer.formatAddress(address)

/** Makes the API of one node, for all of its runs. */
export const makeMemoryApi = Effect.gen(function* () {
  let serving: Server | undefined
  const sockets = new Set<Duplex>()
  const agent = new Agent()
  agent.createConnection = (_, onCreated) => {
    const [near, far] = duplexPair()
    if (serving === undefined) {
      onCreated?.(Object.assign(new Error("the node is not serving"), { code: "ECONNREFUSED" }), near)
      return undefined
    }
    sockets.add(far)
    near.on("close", () => far.push(null))
    far.on("close", () => (sockets.delete(far), near.push(null)))
    serving.emit("connection", Object.assign(far, { remoteAddress: "127.0.0.1", setTimeout: () => far }))
    return near
  }
  const hangUp = Effect.sync(() => {
    serving = undefined
    for (const socket of sockets) socket.destroy()
  })
  const server = HttpServer.make({
    address,
    serve: Effect.fnUntraced(function* (app, middleware) {
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `serve` has checked the middleware's type
      const options = { middleware: middleware as never, scope: yield* Effect.scope }
      const own = createServer(yield* NodeHttpServer.makeHandler(app, options))
      serving = own
      yield* Effect.addFinalizer(() => (serving === own ? hangUp : Effect.void))
    })
  })
  return {
    client: yield* Effect.provideService(NodeHttpClient.makeNodeHttp, NodeHttpClient.HttpAgent, {
      http: agent,
      get https(): never {
        throw new Error("TestCluster: the nodes have no TLS")
      }
    }),
    /** Returns the server for one run of the node. Its connections break when the scope closes. */
    attach: Effect.as(
      Effect.addFinalizer(() => hangUp),
      Layer.succeed(HttpServer.HttpServer, server)
    )
  }
})
