/** The rooms of the systems that use Effect. */
import { Effect, PubSub, Schema, Stream } from "effect"
import { Rpc } from "effect/rpc"

import { type Message, rooms } from "../StreamSystem.ts"

export const Watch = Rpc.make("Watch", {
  payload: { room: Schema.String },
  success: Schema.Struct({
    room: Schema.String,
    number: Schema.Finite,
    sentAt: Schema.Finite,
    text: Schema.String
  }),
  stream: true
})

/** Makes a topic for each room. */
export const makeTopics = () => {
  const topics = new Map(rooms.map((room) => [room, Effect.runSync(PubSub.unbounded<Message>())]))
  const topicOf = (room: string) => topics.get(room) as PubSub.PubSub<Message>
  return {
    publish: (message: Message): void => void PubSub.publishUnsafe(topicOf(message.room), message),
    watch: (room: string) => Stream.fromPubSub(topicOf(room))
  }
}
