/** A TCP relay on loopback that makes a server seem far away. */
import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"

import { Effect } from "effect"

/** Returns the URL by way of the relay, which ends with the scope. */
export const startDistance = Effect.fnUntraced(function* (url: string, roundTripMillis: number) {
  if (roundTripMillis === 0) return url
  const [address = "", port] = /127\.0\.0\.1:(\d+)/.exec(url) ?? []
  const sockets = new Set<Socket>()
  const forward = (from: Socket, to: Socket): void => {
    sockets.add(from)
    from.on("data", (bytes) => setTimeout(() => to.write(bytes), roundTripMillis / 2))
    // `close` follows.
    from.on("error", () => {})
    from.on("close", () => setTimeout(() => to.end(), roundTripMillis / 2))
  }
  const relay = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: "127.0.0.1", port: Number(port), noDelay: true })
    forward(client, server)
    forward(server, client)
  })
  yield* Effect.acquireRelease(
    Effect.promise(() => once(relay.listen(0, "127.0.0.1"), "listening")),
    () =>
      Effect.sync(() => {
        relay.close()
        for (const socket of sockets) socket.destroy()
      })
  )
  return url.replace(address, `127.0.0.1:${(relay.address() as AddressInfo).port}`)
})
