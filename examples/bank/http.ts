/** The bank's HTTP API. Each `PUT` has an id of the client's choice, and is safe to repeat. */
import { createServer } from "node:http"

import { NodeHttpServer } from "@effect/platform-node"
import { Effect, Layer, Schema } from "effect"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"

import { Amount, Transfer } from "./Ledger.ts"
import { Accounts, patiently, Transfers } from "./service.ts"

const Deposit = Schema.Struct({ account: Schema.String, amount: Amount })

const statuses: Record<string, number> = { Insufficient: 409, ShardCallFailed: 503 }

const route = <E extends { readonly _tag: string }, R>(
  method: "GET" | "PUT",
  path: `/${string}`,
  handle: (id: string) => Effect.Effect<unknown, E, R>
) =>
  HttpRouter.add(
    method,
    `${path}/:id`,
    Effect.flatMap(HttpRouter.params, ({ id = "" }) => handle(id)).pipe(
      Effect.match({
        onSuccess: (reply) => HttpServerResponse.text(`${JSON.stringify(reply ?? "done")}\n`),
        onFailure: (error) =>
          HttpServerResponse.text(`${error._tag}\n`, { status: statuses[error._tag] ?? 400 })
      })
    )
  )

const routes = Layer.mergeAll(
  route("GET", "/accounts", (id) => Accounts.client(id, patiently).Balance()),
  route("PUT", "/deposits", (id) =>
    Effect.flatMap(HttpServerRequest.schemaBodyJson(Deposit), ({ account, amount }) =>
      Accounts.client(account, patiently).Deposit({ id: `cash:${id}`, amount })
    )
  ),
  route("PUT", "/transfers", (id) =>
    Effect.flatMap(HttpServerRequest.schemaBodyJson(Transfer), Transfers.client(id, patiently).Send)
  )
)

// The shards move only after the server has closed, so it must not wait long for a client.
const server = (port: number) =>
  NodeHttpServer.layer(createServer, { host: "127.0.0.1", port, gracefulShutdownTimeout: "5 seconds" })

export const http = (port: number) =>
  HttpRouter.serve(routes, { disableLogger: true }).pipe(Layer.provide(server(port)))
