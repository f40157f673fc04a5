/** The web tier's HTTP API. Each `PUT` is safe to repeat, and `GET` sends a line for each change until the end. */
import { createServer } from "node:http"

import { NodeHttpServer } from "@effect/platform-node"
import { Effect, Layer, Stream } from "effect"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"

import { Auctions, Bid, Offer } from "./service.ts"

const patiently = { timeout: "20 seconds" } as const
const auction = Effect.flatMap(HttpRouter.params, ({ id = "" }) =>
  Auctions.useSync(({ client }) => client(id, patiently))
)

const statuses: Record<string, number> = { Refused: 409, ShardCallFailed: 503 }

const respond = <E extends { readonly _tag: string }, R>(call: Effect.Effect<unknown, E, R>) =>
  Effect.match(call, {
    onSuccess: () => HttpServerResponse.text("done\n"),
    onFailure: ({ _tag }) => HttpServerResponse.text(`${_tag}\n`, { status: statuses[_tag] ?? 400 })
  })

const create = Effect.flatMap(auction, ({ Create }) =>
  Effect.flatMap(HttpServerRequest.schemaBodyJson(Offer), Create)
)
const bid = Effect.flatMap(auction, (one) => Effect.flatMap(HttpServerRequest.schemaBodyJson(Bid), one.Bid))
const watch = Effect.map(auction, ({ Watch }) =>
  Watch(undefined, patiently).pipe(
    Stream.map((lot) => `${JSON.stringify(lot)}\n`),
    Stream.encodeText,
    HttpServerResponse.stream
  )
)

const routes = Layer.mergeAll(
  HttpRouter.add("PUT", "/auctions/:id", respond(create)),
  HttpRouter.add("PUT", "/auctions/:id/bid", respond(bid)),
  HttpRouter.add("GET", "/auctions/:id", watch)
)

export const http = (port: number) =>
  HttpRouter.serve(routes, { disableLogger: true }).pipe(
    Layer.provide(
      NodeHttpServer.layer(createServer, { host: "127.0.0.1", port, gracefulShutdownTimeout: "5 seconds" })
    )
  )
