/** A `ShardKind` with an entity for each room. The writer owns all shards. */
import { ShardKind, type ShardsOf } from "@coterie/rebalancer"
import { Effect, ManagedRuntime, Stream } from "effect"
import { RpcGroup } from "effect/rpc"

import { type Hosted, onCluster } from "../../harness/onCluster.ts"
import { type Place, rooms, type StreamSystem } from "../StreamSystem.ts"
import { makeTopics, Watch } from "./topics.ts"

const Rooms = ShardKind.make({ name: "bench", shards: 64, rpcs: RpcGroup.make(Watch) })

const start = async (layer: Hosted<ShardsOf<"bench">>, { folder }: Place) => {
  const runtime = ManagedRuntime.make(onCluster(layer, folder))
  await runtime.runPromise(Rooms.use(({ ready }) => ready))
  return runtime
}

/** Coterie's entities. */
export const system: StreamSystem = {
  write: async (place) => {
    const { publish, watch } = makeTopics()
    const room = (name: string) => Effect.succeed(Rooms.of({ Watch: () => watch(name) }))
    await start(Rooms.layer({ run: () => Rooms.entities(room) }), place)
    return publish
  },
  read: async (place, onMessage) => {
    const runtime = await start(Rooms.layer(), place)
    for (const room of rooms)
      runtime.runFork(
        Stream.runForEachArray(Rooms.client(room).Watch({ room }), (messages) =>
          Effect.sync(() => messages.forEach((message) => onMessage(message)))
        )
      )
  }
}
