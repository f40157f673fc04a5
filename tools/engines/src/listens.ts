import { createConnection } from "node:net"

import type { NotYet } from "./pollUntil.ts"

/** Why this port on loopback accepts no connection; undefined when it does. */
export const listens = (port: number, host = "127.0.0.1"): Promise<NotYet> =>
  new Promise((resolve) => {
    const socket = createConnection({ port, host })
    socket.once("connect", () => resolve(undefined)).once("error", ({ message }) => resolve(message))
    socket.once("connect", () => socket.destroy())
  })
