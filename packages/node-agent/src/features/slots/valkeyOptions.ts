/** The options of the Valkey engine, out of the agent's configuration. */
import { Duration, Effect } from "effect"

import type { AgentConfig } from "../../AgentConfig.ts"
import { type Engine, type EngineAt, enginesOf } from "../../config/backendSchema.ts"
import { readTls, userOf } from "../groups/engineGroups.ts"

/** The Valkey Cluster that `backend` or `backends` name; undefined when there is none. */
export const valkeyEngine = (
  config: Pick<AgentConfig, "backend" | "backends">
): EngineAt<"valkey"> | undefined =>
  enginesOf(config).flatMap(({ engine, path }) => (engine.kind === "valkey" ? [{ engine, path }] : []))[0]

const isSecure = (url: string): boolean => /^(valkeys|rediss):/.test(url)

/** Fails with `AgentFailed` when a file cannot be read. */
export const valkeyOptions = Effect.fnUntraced(function* (
  { engine, path }: EngineAt<"valkey">,
  {
    acceptEvictions,
    backpressureCpu,
    enableSlotStats,
    memoryReserve,
    mode,
    pauseMax
  }: AgentConfig["rebalancer"]
) {
  const key = path.join(".")
  const urls = [engine.url, ...(engine.servers ?? [])]
  const login = yield* userOf(engine, key)
  const tls = engine.tls === undefined ? undefined : yield* readTls(engine.tls, key)
  return {
    nodes: urls.map(addressIn),
    pauseMax: Duration.toMillis(pauseMax),
    memoryReserve,
    acceptEvictions,
    backpressureCpu,
    // Acting needs the statistics; advising changes no setting of a server unless it is told to.
    enableSlotStats: enableSlotStats ?? mode === "act",
    ...loginOf(engine, login),
    ...(tls !== undefined || urls.some(isSecure) ? { tls: tls ?? {} } : {})
  }
})

const addressIn = (url: string): string => url.replace(/^\w+:\/\//, "").replace(/\/$/, "")

/** A server with `requirepass` has a password and no user. */
const loginOf = ({ password }: Engine, login: Effect.Success<ReturnType<typeof userOf>>) =>
  login ?? (password === undefined ? {} : { password })
