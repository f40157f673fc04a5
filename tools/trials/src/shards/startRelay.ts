/** A host's way from its network namespace to the store, which listens on the machine's loopback only. */
import { once } from "node:events"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"

import type { WanNode } from "@coterie/tools-wan"
import { Effect, type Scope } from "effect"

/** A TCP relay that can be cut. */
export interface Relay {
  /** The database's URL for the host. */
  readonly url: string
  /** While it is cut, bytes wait in both directions. They arrive late afterwards, as retransmitted packets do. */
  readonly setCut: (isCut: boolean) => void
}

/** The machine's end of the node's underlay link. */
export const relayAddress = (node: WanNode): string => node.underlayAddress.replace(/\.2$/, ".1")

/** Relays to the database at `url` until the scope closes. */
export const startRelay = Effect.fnUntraced(function* (
  node: WanNode,
  url: string
): Effect.fn.Return<Relay, never, Scope.Scope> {
  const database = new URL(url)
  const sockets = new Set<Socket>()
  let isCut = false
  const forward = (from: Socket, to: Socket): void => {
    sockets.add(from)
    from.on("data", (bytes) => to.write(bytes))
    // `close` follows.
    from.on("error", () => {})
    from.on("close", () => {
      sockets.delete(from)
      to.end()
    })
    if (isCut) from.pause()
  }
  const server = createServer({ noDelay: true }, (client) => {
    const upstream = connect({ host: database.hostname, port: Number(database.port), noDelay: true })
    forward(client, upstream)
    forward(upstream, client)
  })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      server.close()
      for (const socket of sockets) socket.destroy()
    })
  )
  const address = relayAddress(node)
  yield* Effect.promise(() => once(server.listen(0, address), "listening"))
  return {
    url: url.replace(database.host, `${address}:${(server.address() as AddressInfo).port}`),
    setCut: (cut) => {
      isCut = cut
      for (const socket of sockets) socket[cut ? "pause" : "resume"]()
    }
  }
})
