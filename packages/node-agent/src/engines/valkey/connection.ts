/** How to connect to a Valkey Cluster, out of the keys of `backend`. */
import { Effect, type Redacted } from "effect"

import { readTls, userOf } from "../credentials.ts"
import type { EngineProblem } from "../EngineSession.ts"
import type { ValkeyConfig } from "./config.ts"

/** The part of `ValkeyOptions` that says where and how to connect. */
export interface ValkeyConnection {
  readonly nodes: ReadonlyArray<string>
  readonly username?: string
  readonly password?: Redacted.Redacted
  readonly tls?: Partial<Effect.Success<ReturnType<typeof readTls>>>
}

/** The addresses, the login and TLS. Fails with `AgentFailed` when a file cannot be read. */
export const valkeyConnection = Effect.fnUntraced(function* (engine: ValkeyConfig, key: string) {
  const { password, servers = [], url } = engine
  const urls = [url, ...servers]
  const login = yield* userOf(engine, key)
  const tls = engine.tls === undefined ? undefined : yield* readTls(engine.tls, key)
  const connection: ValkeyConnection = {
    nodes: urls.map(addressIn),
    // A server with `requirepass` has a password and no user.
    ...(login ?? (password === undefined ? {} : { password })),
    ...(tls !== undefined || urls.some(isSecure) ? { tls: tls ?? {} } : {})
  }
  return connection
})

const isSecure = (url: string): boolean => /^(valkeys|rediss):/.test(url)

const addressIn = (url: string): string => url.replace(/^\w+:\/\//, "").replace(/\/$/, "")

/** A failure of the driver, as the port has it. */
export const problemOf = ({ message }: { readonly message: string }): EngineProblem => ({
  kind: /NOAUTH|NOPERM|WRONGPASS/.test(message) ? "Unauthorized" : "Unavailable",
  detail: message
})
