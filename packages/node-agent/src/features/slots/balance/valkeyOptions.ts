/** The options of the Valkey engine, out of the agent's configuration. */
import { Duration, Effect } from "effect"

import type { Login } from "../../../config/sections/engineKeys.ts"
import { readTls, userOf } from "../../../runtime/engines/credentials.ts"
import type { SlotsConfig, ValkeyEngine } from "../config.ts"

const isSecure = (url: string): boolean => /^(valkeys|rediss):/.test(url)

/** Fails with `AgentFailed` when a file cannot be read. */
export const valkeyOptions = Effect.fnUntraced(function* (
  engine: ValkeyEngine,
  {
    acceptEvictions,
    backpressureCpu,
    enableSlotStats,
    memoryReserve,
    mode,
    pauseMax
  }: SlotsConfig["rebalancer"]
) {
  return {
    ...(yield* valkeyConnection(engine)),
    pauseMax: Duration.toMillis(pauseMax),
    memoryReserve,
    acceptEvictions,
    backpressureCpu,
    // Acting needs the statistics; advising changes no setting of a server unless it is told to.
    enableSlotStats: enableSlotStats ?? mode === "act"
  }
})

/** The addresses, the login and TLS. Fails with `AgentFailed` when a file cannot be read. */
export const valkeyConnection = Effect.fnUntraced(function* ({ engine, path }: ValkeyEngine) {
  const key = path.join(".")
  const urls = [engine.url, ...(engine.servers ?? [])]
  const login = yield* userOf(engine, key)
  const tls = engine.tls === undefined ? undefined : yield* readTls(engine.tls, key)
  return {
    nodes: urls.map(addressIn),
    ...loginOf(engine, login),
    ...(tls !== undefined || urls.some(isSecure) ? { tls: tls ?? {} } : {})
  }
})

const addressIn = (url: string): string => url.replace(/^\w+:\/\//, "").replace(/\/$/, "")

/** A server with `requirepass` has a password and no user. */
const loginOf = ({ password }: Login, login: Effect.Success<ReturnType<typeof userOf>>) =>
  login ?? (password === undefined ? {} : { password })
