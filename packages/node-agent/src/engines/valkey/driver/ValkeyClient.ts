/**
 * Sends single commands to single servers, each over one connection that is opened when first used and replaced when it
 * broke or the credentials changed.
 */
import { connectToRedis, type RedisConnection, type RedisSettings } from "@coterie/election/internal/redisConnection"
import { Duration, Effect, Equal, Redacted, Schema, type Scope } from "effect"

import { endpointOf } from "./core/replies.ts"
import type { ValkeyOptions } from "./ValkeyOptions.ts"

/** The package `ioredis`, through which this engine talks to servers, is not installed. */
export class ValkeyClientMissing extends Schema.TaggedError<ValkeyClientMissing>()("ValkeyClientMissing", {}) {
  override get message(): string {
    return "the Valkey engine needs the package ioredis beside @coterie/node-agent: npm install ioredis"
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

/** Makes the connections; they close with the scope. Fails when `ioredis` is missing. */
export const makeSend: (options: () => ValkeyOptions) => Effect.Effect<Send, ValkeyClientMissing, Scope.Scope> =
  Effect.fnUntraced(function* (options) {
    const { Redis } = yield* Effect.tryPromise({
      try: () => import("ioredis"),
      catch: () => new ValkeyClientMissing()
    })
    const open = new Map<string, { readonly connection: RedisConnection; readonly openedWith: ValkeyOptions }>()
    yield* Effect.addFinalizer(() => Effect.sync(() => open.forEach(({ connection }) => connection.close())))

    const connect = (address: string): RedisConnection => {
      const known = open.get(address)
      const openedWith = options()
      if (known !== undefined && hasSameLogin(known.openedWith, openedWith)) return known.connection
      if (known !== undefined) retire(known.connection)
      const connection = connectToRedis(Redis, settingsFor(address, openedWith), () => {
        if (open.get(address)?.connection === connection) open.delete(address)
      })
      open.set(address, { connection, openedWith })
      return connection
    }
    return (address, command, ...words) => {
      const [name = "", ...rest] = [...command.split(" "), ...words]
      return Effect.mapError(
        Effect.suspend(() => connect(address).send(name, ...rest)),
        (failure) => new ValkeyCommandFailed({ address, command, ...failure })
      )
    }
  })

const hasSameLogin = (one: ValkeyOptions, other: ValkeyOptions): boolean =>
  one === other ||
  (["username", "password", "tls", "timeout"] as const).every((key) => Equal.equals(one[key], other[key]))

/** Closes the connection after the commands that it has sent are answered, or have timed out. */
const retire = ({ client, close }: RedisConnection): void => void client.quit().then(close, close)

/** The settings of a connection to this address. */
export const settingsFor = (address: string, { password, timeout, tls, username }: ValkeyOptions): RedisSettings => ({
  endpoint: endpointOf(address),
  username,
  password: password && Redacted.value(password),
  tls: tls && { ...tls, key: tls.key && Redacted.value(tls.key) },
  timeoutMillis: Duration.toMillis(timeout)
})
