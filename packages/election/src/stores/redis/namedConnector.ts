/** Connects `ioredis` to a host name through the shared lookup, for which it has no option. */
import { connect, type Socket } from "node:net"
import { connect as connectSecurely, type ConnectionOptions } from "node:tls"

import { lookup } from "@coterie/membership/internal/sharedLookup"
import type { RedisOptions } from "ioredis"

type Connector = NonNullable<RedisOptions["Connector"]>

/** The option `Connector` for one server. */
export const namedConnector = (
  server: { readonly host: string; readonly port: number },
  tls: ConnectionOptions | undefined
): Connector => {
  class Named {
    #socket: Socket | undefined
    check(): boolean {
      return true
    }
    async connect(): Promise<Socket> {
      const options = { ...server, lookup }
      this.#socket = tls ? connectSecurely({ ...options, servername: server.host, ...tls }) : connect(options)
      // `ioredis` listens a moment later, and reports the error then.
      return this.#socket.once("error", (firstError) => Object.assign(this, { firstError }))
    }
    disconnect(): void {
      this.#socket?.end().destroy()
    }
  }
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the type has private members, and `ioredis` is optional, so its class cannot be extended
  return Named as unknown as Connector
}
