/**
 * Sends single commands to single servers, each over one connection that is opened when first used and replaced when it broke or the
 * credentials changed.
 */
import { describeRedisError } from "@coterie/election/describeRedisError"
import { Duration, Effect, Equal, Redacted, Schema, type Scope } from "effect"
import type { Redis } from "ioredis"

import { endpointOf } from "./core/replies.ts"
import type { ValkeyOptions } from "./ValkeyOptions.ts"

/** The package `ioredis`, through which this engine talks to servers, is not installed. */
export class ValkeyClientMissing extends Schema.TaggedError<ValkeyClientMissing>()(
  "ValkeyClientMissing",
  {}
) {
  override get message(): string {
    return "the Valkey engine needs the package ioredis beside @coterie/rebalancer: npm install ioredis"
  }
}

/** A server did not answer, or refused the command; `detail` is what it said. */
export class ValkeyCommandFailed extends Schema.TaggedError<ValkeyCommandFailed>()("ValkeyCommandFailed", {
  address: Schema.String,
  /** The command without its arguments. */
  command: Schema.String,
  /** Whether the server answered, with an error. Otherwise it may be down, or cut off. */
  isRefusal: Schema.Boolean,
  detail: Schema.String
}) {
  override get message(): string {
    return `${this.address} did not carry out ${this.command}: ${this.detail}`
  }
}

/** Sends a command to the server at the address and returns its reply in the shapes of RESP2. */
export type Send = (
  address: string,
  command: string,
  ...words: ReadonlyArray<string>
) => Effect.Effect<unknown, ValkeyCommandFailed>

interface Connection {
  readonly client: Redis
  readonly openedWith: ValkeyOptions
  /** Why it broke: the commands that fail with it say only that it did. */
  problem: string | undefined
}

/** Makes the connections; they close with the scope. Fails when `ioredis` is missing. */
export const makeSend: (
  options: () => ValkeyOptions
) => Effect.Effect<Send, ValkeyClientMissing, Scope.Scope> = Effect.fnUntraced(function* (options) {
  const { Redis } = yield* Effect.tryPromise({
    try: () => import("ioredis"),
    catch: () => new ValkeyClientMissing()
  })
  const connections = new Map<string, Connection>()
  const connect = (address: string): Connection => {
    const known = connections.get(address)
    const openedWith = options()
    if (known !== undefined && hasSameLogin(known.openedWith, openedWith)) return known
    if (known !== undefined) retire(known.client)
    const client = new Redis({ ...endpointOf(address), ...connectionOptions(openedWith) })
    const connection: Connection = { client, openedWith, problem: undefined }
    connections.set(address, connection)
    client.on("error", (cause: unknown) => void (connection.problem = describeError(cause, openedWith)))
    client.once("end", () => forget(address, connection))
    return connection
  }
  const forget = (address: string, connection: Connection): void => {
    if (connections.get(address) === connection) connections.delete(address)
    connection.client.disconnect()
  }
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      for (const { client } of connections.values()) client.disconnect()
    })
  )
  return (address, command, ...words) =>
    Effect.suspend(() => {
      const connection = connect(address)
      const [name = "", ...rest] = [...command.split(" "), ...words]
      return Effect.tryPromise({
        try: () => connection.client.call(name, ...rest),
        catch: (cause) => {
          const isRefusal = cause instanceof Error && cause.name === "ReplyError"
          // A server that was frozen, or cut off, never says that its connection is gone.
          if (!isRefusal) forget(address, connection)
          const said = describeError(cause, connection.openedWith)
          const detail = isRefusal ? said : (connection.problem ?? said)
          return new ValkeyCommandFailed({ address, command, isRefusal, detail })
        }
      })
    })
})

const hasSameLogin = (one: ValkeyOptions, other: ValkeyOptions): boolean =>
  one === other ||
  (["username", "password", "tls", "timeout"] as const).every((key) => Equal.equals(one[key], other[key]))

/** Closes the connection after the commands that it has sent are answered, or have timed out. */
const retire = (client: Redis): void => {
  const close = () => client.disconnect()
  client.quit().then(close, close)
}

/** The options of `ioredis` for a connection that never reconnects by itself. */
export const connectionOptions = ({ password, timeout, tls, username }: ValkeyOptions) => ({
  protocol: 2 as const,
  connectionName: "coterie",
  // Each denied CLIENT SETINFO is an entry in the ACL LOG, and Redis 7.0 cannot grant it.
  disableClientInfo: true,
  // Hosts may have IPv4 addresses, IPv6 addresses or both; by default ioredis asks for IPv4 only.
  family: 0,
  commandTimeout: Duration.toMillis(timeout),
  connectTimeout: Duration.toMillis(timeout),
  enableReadyCheck: false,
  maxRetriesPerRequest: 0,
  retryStrategy: null,
  ...(username === undefined ? {} : { username }),
  ...(password === undefined ? {} : { password: Redacted.value(password) }),
  ...(tls === undefined ? {} : { tls: tlsOptions(tls) })
})

const tlsOptions = ({ key, ...tls }: NonNullable<ValkeyOptions["tls"]>) => ({
  ...tls,
  ...(key === undefined ? {} : { key: Redacted.value(key) })
})

/** What an error of `ioredis` says, without the password. */
export const describeError = (cause: unknown, { password }: ValkeyOptions): string =>
  describeRedisError(cause, password && Redacted.value(password))
