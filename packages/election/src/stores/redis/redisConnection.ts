/**
 * One connection to a Redis or Valkey server. Internal: the lease store and the drivers of `@coterie/node-agent` share
 * it.
 */
import { connect, isIP, type Socket } from "node:net"
import { connect as connectSecurely, type ConnectionOptions } from "node:tls"

import { lookup } from "@coterie/membership/internal/sharedLookup"
import { Effect, Struct } from "effect"
import type { Redis, RedisOptions } from "ioredis"

import { expectName } from "../../engines/expectName.ts"
import { describeRedisError } from "./describeRedisError.ts"

export { EngineTls } from "../../engines/optionFields.ts"

/** Where to connect, and how. */
export interface RedisSettings {
  readonly endpoint: { readonly host: string; readonly port: number } | { readonly path: string }
  readonly username?: string | undefined
  readonly password?: string | undefined
  readonly db?: number
  /** The IP version to which a host name is resolved: 4, 6, or 0 for both. Default 0. */
  readonly family?: number
  readonly tls?: ConnectionOptions | undefined
  /** The timeout of each command, connecting included. */
  readonly timeoutMillis: number
  /** Error replies that close the connection. */
  readonly closesOn?: RegExp
}

/** Why a command failed. */
interface RedisFailure {
  /** Whether the server replied with an error. Otherwise it may be down or unreachable. */
  readonly isRefusal: boolean
  /** The error's message, without the password. */
  readonly detail: string
}

/** A connection that never reconnects or repeats a command: `WAIT` covers only the writes of its own connection. */
export interface RedisConnection {
  readonly client: Redis
  /** Returns the reply in the shapes of RESP2. */
  send(command: string, ...words: ReadonlyArray<string | number>): Effect.Effect<unknown, RedisFailure>
  readonly close: () => void
}

/**
 * Opens a connection with the class of `ioredis`, which the caller loads. `onClose` is called once, when the connection
 * breaks or is closed.
 */
export const connectToRedis = (
  Client: typeof Redis,
  { closesOn, endpoint, timeoutMillis, tls: given, ...settings }: RedisSettings,
  onClose?: () => void
): RedisConnection => {
  const tls = given && { ...Struct.omit(given, ["servername"]), ...expectName(given.servername) }
  const isNamed = "host" in endpoint && isIP(endpoint.host) === 0
  // The shared lookup leaves out an IP version that the machine seems to lack, so an explicit one keeps its own lookup.
  const isShared = isNamed && (settings.family ?? 0) === 0
  const client = new Client({
    ...defaults,
    ...endpoint,
    ...settings,
    ...(tls && { tls: { ...(isNamed && { servername: endpoint.host }), ...tls } }),
    ...(isShared && { Connector: namedConnector(endpoint, tls) }),
    commandTimeout: timeoutMillis,
    connectTimeout: timeoutMillis
  })
  /** Why the connection broke. The commands that fail with it say only that it is closed. */
  let problem: Error | undefined
  let isClosed = false
  const close = (): void => {
    if (isClosed) return
    isClosed = true
    onClose?.()
    client.disconnect()
  }
  client.on("error", (cause: Error) => {
    problem ??= cause
    close()
  })
  client.once("end", close)
  return {
    client,
    close,
    send: (command, ...words) =>
      Effect.tryPromise({
        // A frozen server never closes its connection. We close it inside the promise, which goes on if the caller gives up.
        try: () =>
          client.call(command, ...words).catch((cause: Error) => {
            if (!isReply(cause)) problem ??= cause
            if (!isReply(cause) || closesOn?.test(cause.message) === true) close()
            throw cause
          }),
        catch: (cause) => ({
          isRefusal: isReply(cause),
          detail: describeRedisError(problem ?? cause, settings.password)
        })
      })
  }
}

const isReply = (cause: unknown): boolean => cause instanceof Error && cause.name === "ReplyError"

const defaults = {
  protocol: 2,
  family: 0,
  connectionName: "coterie",
  // The connection of a daily job is idle for longer than firewalls remember it.
  keepAlive: 30_000,
  // Each denied CLIENT SETINFO is an entry in the ACL LOG, and Redis 7.0 cannot grant it.
  disableClientInfo: true,
  enableReadyCheck: false,
  maxRetriesPerRequest: 0,
  retryStrategy: null,
  disconnectTimeout: 0
} as const

type Connector = NonNullable<RedisOptions["Connector"]>

/** Connects `ioredis` to a host name through the shared lookup, for which it has no option. */
const namedConnector = (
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
