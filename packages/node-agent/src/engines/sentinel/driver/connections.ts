/** The connections to servers and to Sentinels, which may each have their own credentials. */
import { describeRedisError } from "@coterie/election/internal/describeRedisError"
import { connectToRedis } from "@coterie/election/internal/redisConnection"
import { Effect, Struct } from "effect"

import { readInfo, textOf } from "../../valkey/driver/core/replies.ts"
import { causeOf } from "../../valkey/driver/readGreeting.ts"
import { makeSend, type Send, settingsFor } from "../../valkey/driver/ValkeyClient.ts"
import type { ValkeyOptions } from "../../valkey/driver/ValkeyOptions.ts"

export type Login = Pick<ValkeyOptions, "password" | "username">

/** Where Sentinels announce themselves, every 2 s. */
export const helloChannel = "__sentinel__:hello"

/** The connections, which close with the scope. */
export type Connections = Effect.Success<ReturnType<typeof makeConnections>>

/** Without `sentinelLogin`, a Sentinel that requires authentication gets the servers' credentials. */
export const makeConnections = Effect.fnUntraced(function* (options: ValkeyOptions, sentinelLogin?: Login) {
  const anonymous = Struct.omit(options, ["username", "password"])
  const toServer = yield* makeSend(() => options)
  const withoutLogin = yield* makeSend(() => anonymous)
  const ofSentinels = { ...anonymous, ...sentinelLogin }
  const withAnyLogin = orElse(withoutLogin, toServer)
  const toSentinel = sentinelLogin === undefined ? withAnyLogin : yield* makeSend(() => ofSentinels)
  return {
    options,
    toServer,
    toSentinel,
    /** A Sentinel lacks the command `CLUSTER`, and says so before it asks for credentials. */
    lacksCluster: (address: string) =>
      Effect.match(withoutLogin(address, "CLUSTER INFO"), {
        onSuccess: () => false,
        onFailure: ({ detail }) => detail.includes("unknown command")
      }),
    /** "standalone", "cluster" or "sentinel". */
    modeAt: (address: string) =>
      Effect.map(orElse(withAnyLogin, toSentinel)(address, "INFO", "server"), (reply) => modeIn(textOf(reply)))
  }
})

const modeIn = (info: string): string => readInfo(info, "redis_mode") ?? readInfo(info, "server_mode") ?? "standalone"

const orElse =
  (first: Send, second: Send): Send =>
  (...request) =>
    Effect.catchIf(
      first(...request),
      (failure) => causeOf(failure) === "login",
      () => second(...request)
    )

/**
 * Passes on each greeting of a Sentinel at this server, until it is interrupted. It ends only if it cannot listen any
 * longer, with the reason.
 */
export const listenForSentinels = Effect.fnUntraced(function* (
  options: ValkeyOptions,
  address: string,
  onHello: (message: string) => void
) {
  const { Redis } = yield* Effect.promise(() => import("ioredis"))
  const settings = settingsFor(address, options)
  const { client } = yield* Effect.acquireRelease(
    Effect.sync(() => connectToRedis(Redis, settings)),
    ({ close }) => Effect.sync(close)
  )
  return yield* Effect.callback<string>((resume) => {
    const end = (cause: unknown) => resume(Effect.succeed(describeRedisError(cause, settings.password)))
    client.on("error", end).on("message", (_, message: string) => onHello(message))
    client.on("close", () => end("the server closed the connection"))
    client.subscribe(helloChannel).catch(end)
  })
}, Effect.scoped)
