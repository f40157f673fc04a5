/** Entities of Effect's own cluster over PostgreSQL, with its defaults: messages are not stored, and not encrypted. */
import { NodeClusterSocket } from "@effect/platform-node"
import { PgClient } from "@effect/sql-pg"
import { Effect, Layer, Option, Redacted, Scope } from "effect"
import { Entity, RunnerAddress } from "effect/cluster"

import type { CallSystem, Message, Method, Place } from "../CallSystem.ts"
import { rpcOf } from "./rpcOf.ts"

const entityOf = (method: Method) => Entity.make("Account", [rpcOf(method)])
const forever = Scope.provide(Scope.makeUnsafe())
const postgres = ({ database }: Place) => PgClient.layer({ url: Redacted.make(database) })

/** Effect's cluster. */
export const system: CallSystem = {
  serve: (place, method) =>
    entityOf(method)
      .toLayer({ Call: ({ payload }) => Effect.promise(() => method.handle(payload)) })
      .pipe(
        Layer.provide(
          NodeClusterSocket.layer({
            storage: "sql",
            shardingConfig: { runnerAddress: Option.some(RunnerAddress.make("127.0.0.1", place.port)) }
          })
        ),
        Layer.provide(postgres(place)),
        Layer.build,
        forever,
        Effect.runPromise
      ),
  connect: (place, method) =>
    Effect.gen(function* () {
      const cluster = yield* Layer.build(
        Layer.provide(NodeClusterSocket.layer({ storage: "sql", clientOnly: true }), postgres(place))
      )
      const clientOf = yield* Effect.provide(entityOf(method).client, cluster)
      const run = Effect.runPromiseWith(yield* Effect.context())
      return (question: Message) => run(clientOf(question.account).Call(question))
    }).pipe(forever, Effect.runPromise)
}
