/**
 * Streams of entities in Effect's own cluster over PostgreSQL, with its defaults: messages are not stored, and not
 * encrypted. The writer has all entities.
 */
import { NodeClusterSocket } from "@effect/platform-node"
import { PgClient } from "@effect/sql-pg"
import { Effect, Layer, Logger, Option, Redacted, Scope, Stream } from "effect"
import { Entity, RunnerAddress } from "effect/cluster"

import { type Place, rooms, type StreamSystem } from "../StreamSystem.ts"
import { makeTopics, Watch } from "./topics.ts"

const Room = Entity.make("Room", [Watch])
const forever = Scope.provide(Scope.makeUnsafe())
const postgres = ({ server }: Place) => PgClient.layer({ url: Redacted.make(server) })

/** Effect's cluster. */
export const system: StreamSystem = {
  write: async (place) => {
    const { publish, watch } = makeTopics()
    await Room.toLayer({ Watch: ({ payload }) => watch(payload.room) }, { concurrency: "unbounded" }).pipe(
      Layer.provide(
        NodeClusterSocket.layer({
          storage: "sql",
          shardingConfig: { runnerAddress: Option.some(RunnerAddress.make("127.0.0.1", place.port)) }
        })
      ),
      Layer.provide(postgres(place)),
      Layer.provide(Logger.layer([])),
      Layer.build,
      forever,
      Effect.runPromise
    )
    return publish
  },
  read: (place, onMessage) =>
    Effect.gen(function* () {
      const cluster = yield* Layer.build(
        Layer.provide(NodeClusterSocket.layer({ storage: "sql", clientOnly: true }), postgres(place))
      )
      const clientOf = yield* Effect.provide(Room.client, cluster)
      for (const room of rooms)
        yield* clientOf(room)
          .Watch({ room })
          .pipe(
            Stream.runForEachArray((messages) => Effect.sync(() => messages.forEach((message) => onMessage(message)))),
            Effect.forkDetach
          )
    }).pipe(forever, Effect.runPromise)
}
