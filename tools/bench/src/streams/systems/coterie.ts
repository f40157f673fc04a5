/** `runShards` with its defaults. The writer owns all shards. */
import { EventEmitter, on } from "node:events"
import { join } from "node:path"

import { runShards } from "@coterie/rebalancer/runShards"

import { type Message, type Place, rooms, type StreamSystem } from "../StreamSystem.ts"

const optionsAt = ({ folder }: Place) => ({
  name: "bench",
  shards: 64,
  store: `sqlite:${join(folder, "shards.db")}`
})

/** Coterie. */
export const system: StreamSystem = {
  write: async (place) => {
    const news = new EventEmitter().setMaxListeners(0)
    const shards = await runShards<null, Message>({
      ...optionsAt(place),
      run: (_, { stream }) =>
        stream(async function* ({ key, signal }) {
          for await (const [message] of on(news, key, { signal })) yield message as Message
        })
    })
    await shards.ready()
    return (message) => void news.emit(message.room, message)
  },
  read: async (place, onMessage) => {
    const shards = await runShards<null, Message>(optionsAt(place))
    await shards.ready()
    const read = async (room: string) => {
      for await (const message of shards.subscribe(room, null)) onMessage(message)
    }
    for (const room of rooms) void read(room)
  }
}
