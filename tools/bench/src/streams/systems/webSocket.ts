/** The limit: one WebSocket of `ws` from the writer to each reader. No encryption, no routing and no flow control. */
import { once } from "node:events"

import { WebSocket, WebSocketServer } from "ws"

import type { Message, StreamSystem } from "../StreamSystem.ts"

/** A direct WebSocket. */
export const system: StreamSystem = {
  write: async ({ port }) => {
    const server = new WebSocketServer({ host: "127.0.0.1", port })
    await once(server, "listening")
    return (message) => {
      const text = JSON.stringify(message)
      for (const client of server.clients) client.send(text)
    }
  },
  read: async ({ port }, onMessage) =>
    new WebSocket(`ws://127.0.0.1:${port}`).on("message", (data: Buffer) =>
      onMessage(JSON.parse(data.toString()) as Message)
    )
}
