/** Entities of Effect's own cluster over PostgreSQL, with its defaults: messages are not stored, and not encrypted. */
import { NodeClusterSocket } from "@effect/platform-node"
import { PgClient } from "@effect/sql-pg"
import { Effect, Layer, Option, Redacted, Scope } from "effect"
import { Entity, RunnerAddress } from "effect/cluster"

import { type CallSystem, handle, type Place, type Question } from "../CallSystem.ts"
import { Deposit } from "./deposit.ts"

const Account = Entity.make("Account", [Deposit])
const forever = Scope.provide(Scope.makeUnsafe())
const postgres = ({ database }: Place) => PgClient.layer({ url: Redacted.make(database) })

/** Effect's cluster. */
export const system: CallSystem = {
  serve: (place) =>
    Account.toLayer({ Deposit: ({ payload }) => Effect.promise(() => handle(payload)) }).pipe(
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
  connect: (place) =>
    Effect.gen(function* () {
      const cluster = yield* Layer.build(
        Layer.provide(NodeClusterSocket.layer({ storage: "sql", clientOnly: true }), postgres(place))
      )
      const clientOf = yield* Effect.provide(Account.client, cluster)
      const run = Effect.runPromiseWith(yield* Effect.context())
      return (question: Question) => run(clientOf(question.account).Deposit(question))
    }).pipe(forever, Effect.runPromise)
}
