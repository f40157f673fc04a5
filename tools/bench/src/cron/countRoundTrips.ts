/** A TCP proxy in front of a store, so that all systems' calls are counted in the same way. */
import { once } from "node:events"
import { type AddressInfo, connect, createServer } from "node:net"

import { Effect } from "effect"

/** Returns the store's URL through the proxy. A round trip is a client's data that the server then answers. */
export const countRoundTrips = Effect.fnUntraced(function* (url: string) {
  const [address = "", port] = /127\.0\.0\.1:(\d+)/.exec(url) ?? []
  let count = 0
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: "127.0.0.1", port: Number(port), noDelay: true })
    let isAsked = false
    client.on("data", () => (isAsked = true))
    server.on("data", () => {
      if (isAsked) count++
      isAsked = false
    })
    client.on("error", () => server.destroy()).pipe(server)
    server.on("error", () => client.destroy()).pipe(client)
  })
  yield* Effect.acquireRelease(
    Effect.promise(() => once(proxy.listen(0, "127.0.0.1"), "listening")),
    () => Effect.sync(() => proxy.close())
  )
  return {
    url: url.replace(address, `127.0.0.1:${(proxy.address() as AddressInfo).port}`),
    count: () => count
  }
})
