/**
 * Socket.IO's Redis adapter, from server to server and without encryption. The further hop to a client is left out, as
 * for the others.
 */
import { createAdapter } from "@socket.io/redis-adapter"
import { Redis } from "ioredis"
import { Server } from "socket.io"

import type { Place, StreamSystem } from "../StreamSystem.ts"

const serverAt = ({ server }: Place) => new Server({ adapter: createAdapter(new Redis(server), new Redis(server)) })

/** Socket.IO. */
export const system: StreamSystem = {
  write: async (place) => {
    const io = serverAt(place)
    return (message) => void io.serverSideEmit("message", message)
  },
  read: async (place, onMessage) => serverAt(place).on("message", onMessage)
}
