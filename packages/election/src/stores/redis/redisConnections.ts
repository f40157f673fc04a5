/** The store's connections, one for each server. A connection that has closed is replaced at its next use. */
import type { Writable } from "node:stream"

import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect } from "effect"

import { Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { atEndOfTurn } from "../batched.ts"
import { connectToRedis } from "./redisConnection.ts"
import type { RedisLogin, RedisPlace } from "./redisUrl.ts"

/** Sends a command over one connection. The detail of a failure is the address, `: ` and the server's own words. */
export type Send = (
  command: string,
  ...words: ReadonlyArray<string | number>
) => Effect.Effect<unknown, Unauthorized | Unavailable>

/** The open connection to `host:port`, or a new one. */
export type Connect = (address: string, login: RedisLogin) => Send

/**
 * Whether a new connection to the address reaches the same server as the open one. If not, the open one is closed, so
 * that the next call follows the address.
 */
export type CheckAddress = (address: string, login: RedisLogin) => Effect.Effect<boolean, Unauthorized | Unavailable>

/**
 * Loaded on demand: a bundler would hoist a static import, and a program for another store would then need the package
 * too.
 */
const loadClient = Effect.promise(async () => {
  // Inside `try`, esbuild leaves an import that it cannot resolve to run time.
  try {
    return (await import("ioredis")).Redis
  } catch (cause) {
    if (!(cause instanceof Error && "code" in cause && String(cause.code).endsWith("MODULE_NOT_FOUND"))) throw cause
    const detail = "a store in Redis or Valkey needs the package ioredis; npm install ioredis installs it"
    throw new OptionInvalid({ of: "store/redis", option: "store", detail })
  }
})

/** Makes the connections; they close with the scope. Dies with `OptionInvalid` where `ioredis` is not installed. */
export const makeConnect = Effect.fnUntraced(function* ({ family, tls }: RedisPlace, timeoutMillis: number) {
  const Redis = yield* loadClient
  const open = new Map<string, { readonly send: Send; readonly close: () => void }>()
  yield* Effect.addFinalizer(() => Effect.sync(() => open.forEach(({ close }) => close())))

  const openTo = (address: string, login: RedisLogin, onClose: () => void) => {
    const host = address.slice(0, address.lastIndexOf(":"))
    const endpoint = { host, port: Number(address.slice(host.length + 1)) }
    const settings = { endpoint, ...login, family, tls, timeoutMillis, closesOn: mayBeReplaced }
    const connection = connectToRedis(Redis, settings, onClose)
    const { client, close } = connection
    const send: Send = (...words) =>
      Effect.suspend(() => {
        if (client.status === "ready") gatherWrites(client.stream)
        return Effect.mapError(connection.send(...words), ({ detail }) => failure(address, detail))
      })
    // Every call has a timer. An idle connection must not keep a script alive.
    client.once("connect", () => client.stream.unref())
    return { send, close }
  }
  const connect: Connect = (address, login) => {
    const known = open.get(address) ?? openTo(address, login, () => open.delete(address))
    open.set(address, known)
    return known.send
  }
  const checkAddress: CheckAddress = Effect.fnUntraced(function* (address, login) {
    const known = open.get(address)
    if (known === undefined) return false
    const fresh = yield* Effect.acquireRelease(
      Effect.sync(() => openTo(address, login, () => {})),
      ({ close }) => Effect.sync(close)
    )
    const [before, now] = yield* Effect.forEach([known.send, fresh.send], replicationIdAt, { concurrency: 2 })
    if (before !== now) known.close()
    return before === now
  }, Effect.scoped)
  return { connect, checkAddress }
})

const replicationIdAt = (send: Send) =>
  Effect.map(send("INFO", "replication"), (info) => /master_replid:(\w+)/.exec(String(info))?.[1])

/** The commands of one turn leave in one packet. */
const gatherWrites = (socket: Writable): void => {
  if (socket.writableCorked > 0) return
  socket.cork()
  atEndOfTurn(() => socket.uncork())
}

/** Whether the server does not offer a command to this user. Managed services each have their own words for that. */
export const isRefusal = ({ detail }: Unauthorized | Unavailable): boolean =>
  /^\S+ (NOPERM |ERR (?!WAIT cannot be used with replica|max number of clients))/.test(detail)

/**
 * Answers of a primary that was replaced. It keeps its connections, and only a new one follows a name or a proxy to its
 * successor.
 */
const mayBeReplaced = /^(READONLY|NOREPLICAS|MASTERDOWN|LOADING) /

const failure = (address: string, said: string): Unauthorized | Unavailable => {
  const detail = `${address}: ${said}`
  return /^(NOAUTH|WRONGPASS|NOPERM)|ACL failure|can't run this command/.test(said)
    ? new Unauthorized({ detail })
    : new Unavailable({ detail })
}
