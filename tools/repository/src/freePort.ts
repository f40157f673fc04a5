import { once } from "node:events"
import { type AddressInfo, connect, createServer } from "node:net"

/**
 * A free port on loopback. A connection is left in TIME_WAIT there, so for a minute the kernel gives it only to whoever
 * names it.
 */
export const freePort = async (): Promise<number> => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1")
  await once(server, "listening")
  const { port } = server.address() as AddressInfo
  await once(connect(port, "127.0.0.1"), "close")
  await once(server.close(), "close")
  return port
}
