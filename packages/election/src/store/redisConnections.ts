/** Connections to single servers. A connection never reconnects or repeats a command: `WAIT` speaks only for the writes of its own connection. */
import { isIP } from "node:net"

import { OptionInvalid } from "@coterie/membership/options"
import { Effect } from "effect"

import { Unauthorized, Unavailable } from "../ConsensusGroups.ts"
import { describeRedisError } from "./describeRedisError.ts"
import type { RedisLogin, RedisPlace } from "./redisUrl.ts"

/** Sends a command over one connection. The detail of a failure is the address, `: ` and the server's own words. */
export type Send = (
  command: string,
  ...words: ReadonlyArray<string | number>
) => Effect.Effect<unknown, Unauthorized | Unavailable>

/** The open connection to `host:port`, or a new one. */
export type Connect = (address: string, login: RedisLogin) => Send

/** Loaded on demand: a bundler would hoist a static import, and a program for another store would then need the package too. */
const loadClient = Effect.promise(async () => {
  // Inside `try`, esbuild leaves an import that it cannot resolve to run time.
  try {
    return (await import("ioredis")).Redis
  } catch (cause) {
    if (!(cause instanceof Error && "code" in cause && String(cause.code).endsWith("MODULE_NOT_FOUND")))
      throw cause
    const detail = "a store in Redis or Valkey needs the package ioredis; npm install ioredis installs it"
    throw new OptionInvalid({ of: "store/redis", option: "store", detail })
  }
})

/** Makes the connections; they close with the scope. Dies with `OptionInvalid` where `ioredis` is not installed. */
export const makeConnect = Effect.fnUntraced(function* ({ family, tls }: RedisPlace, timeoutMillis: number) {
  const Redis = yield* loadClient
  const open = new Map<string, { readonly send: Send; readonly close: () => void }>()
  yield* Effect.addFinalizer(() => Effect.sync(() => open.forEach(({ close }) => close())))

  const connect: Connect = (address, login) => {
    const known = open.get(address)
    if (known !== undefined) return known.send
    const host = address.slice(0, address.lastIndexOf(":"))
    const client = new Redis({
      host,
      port: Number(address.slice(host.length + 1)),
      family,
      ...login,
      ...(tls === undefined ? {} : { tls: { ...(isIP(host) === 0 ? { servername: host } : {}), ...tls } }),
      ...connectionOptions,
      commandTimeout: timeoutMillis,
      connectTimeout: timeoutMillis
    })
    /** Why the connection broke: the commands that fail with it say only that it did. */
    let problem: Error | undefined
    const close = () => {
      if (open.get(address)?.send !== send) return
      open.delete(address)
      client.disconnect()
    }
    const send: Send = (command, ...words) =>
      Effect.tryPromise({
        // In the promise, so that a silent connection is closed also when its caller has given up.
        try: () =>
          client.call(command, ...words).catch((cause: Error) => {
            if (cause.name !== "ReplyError" || mayBeReplaced.test(cause.message)) close()
            throw cause
          }),
        catch: (cause) => failure(address, describeRedisError(problem ?? cause, login.password))
      })
    client.on("error", (cause: Error) => {
      problem ??= cause
      close()
    })
    client.once("end", close)
    // Every call has a timer. An idle connection must not keep a script alive.
    client.once("connect", () => client.stream.unref())
    open.set(address, { send, close })
    return send
  }
  return connect
})

/** Whether the server does not offer a command to this user. Managed services each have their own words for that. */
export const isRefusal = ({ detail }: Unauthorized | Unavailable): boolean =>
  /^\S+ (NOPERM |ERR (?!WAIT cannot be used with replica|max number of clients))/.test(detail)

/** Answers of a primary that was replaced. It keeps its connections, and only a new one follows a name or a proxy to its successor. */
const mayBeReplaced = /^(READONLY|NOREPLICAS|MASTERDOWN|LOADING) /

const connectionOptions = {
  protocol: 2,
  // The connection of a daily job is idle for longer than firewalls remember it.
  keepAlive: 30_000,
  connectionName: "coterie",
  enableReadyCheck: false,
  maxRetriesPerRequest: 0,
  retryStrategy: null,
  disconnectTimeout: 0
} as const

const failure = (address: string, said: string): Unauthorized | Unavailable => {
  const detail = `${address}: ${said}`
  return /^(NOAUTH|WRONGPASS|NOPERM)|ACL failure|can't run this command/.test(said)
    ? new Unauthorized({ detail })
    : new Unavailable({ detail })
}
