/** `runShards` with its defaults, which seal a new cluster. One process owns all shards, and the other only calls. */
import { join } from "node:path"

import { runShards } from "@coterie/rebalancer/runShards"

import type { CallSystem, Message, Place } from "../CallSystem.ts"

const optionsAt = ({ folder }: Place) => ({
  name: "bench",
  shards: 64,
  store: `sqlite:${join(folder, "shards.db")}`
})

/** Coterie. */
export const system: CallSystem = {
  serve: async (place, { handle }, onLost) => {
    const shards = await runShards<Message, Message>({
      ...optionsAt(place),
      run: (_, { answer, signal }) => {
        signal.addEventListener("abort", onLost)
        answer(({ question }) => handle(question))
      }
    })
    await shards.ready()
  },
  connect: async (place) => {
    const shards = await runShards<Message, Message>(optionsAt(place))
    await shards.ready()
    return (question) => shards.call(question.account, question)
  }
}
