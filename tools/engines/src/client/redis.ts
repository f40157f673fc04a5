/** Commands to Valkey and Redis. No connection is opened again by itself, so a command fails when its server does. */
import { Redis, type RedisOptions } from "ioredis"

import type { EngineClient } from "./EngineClient.ts"
import { keptConnections } from "./keptConnections.ts"

/** Where a server is, and how to log in. */
type RedisAccess = Pick<RedisOptions, "host" | "password" | "port" | "tls">

/** Sends a command, whose words are separated by spaces, and then `more` as they are. Returns the reply as text. */
export type RedisSend<Server> = (server: Server, command: string, ...more: ReadonlyArray<string>) => Promise<string>

const connect = async (access: RedisAccess, timeoutMillis: number, enableReadyCheck: boolean): Promise<Redis> => {
  const client = new Redis({
    ...access,
    lazyConnect: true,
    retryStrategy: null,
    enableReadyCheck,
    connectTimeout: timeoutMillis,
    commandTimeout: timeoutMillis
  })
  try {
    await client.on("error", () => undefined).connect()
    return client
  } catch (error) {
    client.disconnect()
    throw error
  }
}

/**
 * One command over a connection of its own, which also works while servers come and go. It waits for a server that is
 * loading its data.
 */
export const redisRequest = async (
  access: RedisAccess,
  [name = "", ...words]: ReadonlyArray<string>,
  timeoutMillis: number
): Promise<unknown> => {
  const client = await connect(access, timeoutMillis, true)
  return client.call(name, ...words).finally(() => client.disconnect())
}

/** Keeps a connection to each server, until a command fails on it. */
export const redisThrough = <Server>(
  accessOf: (server: Server) => RedisAccess,
  timeoutMillis: number
): RedisSend<Server> => {
  const withConnection = keptConnections(
    (server: Server) => connect(accessOf(server), timeoutMillis, false),
    (client) => client.disconnect()
  )
  return async (server, command, ...more) => {
    const [name = "", ...words] = command.split(" ")
    return String(await withConnection(server, (client) => client.call(name, ...words, ...more)))
  }
}

const askerOf =
  (timeoutMillis: number) =>
  (url: string, ...words: ReadonlyArray<string>) => {
    const { hostname, port } = new URL(url)
    return redisRequest(
      { host: hostname.replaceAll(/[[\]]/g, ""), port: Number(port) },
      words,
      timeoutMillis
    ) as Promise<ReadonlyArray<string>>
  }

/** One key in each third of a Cluster's slots. */
export const clusterKeys = ["b", "c", "a"] as const

/** The values are whole numbers, which go to `clusterKeys` in turn. A command follows one redirection. */
export const clusterClient = (timeoutMillis: number): EngineClient => {
  const ask = askerOf(timeoutMillis)
  const atOwner: typeof ask = (url, ...words) =>
    ask(url, ...words).catch((error: unknown) => {
      const owner = /MOVED \d+ (\S+)/.exec(String(error))?.[1]
      if (owner === undefined) throw error
      return ask(`redis://${owner}`, ...words)
    })
  return {
    leads: async ({ url }) => (await ask(url, "ROLE"))[0] === "master",
    write: (url, value) => atOwner(url, "SADD", clusterKeys[Number(value) % clusterKeys.length] ?? "", value),
    read: async (url) => (await Promise.all(clusterKeys.map((key) => atOwner(url, "SMEMBERS", key)))).flat()
  }
}

/** Writes and reads at the primary that the Sentinel at the URL names. */
export const sentinelClient = (timeoutMillis: number): EngineClient => {
  const ask = askerOf(timeoutMillis)
  const atPrimary: typeof ask = async (url, ...words) => {
    const [host, port] = await ask(url, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main")
    return ask(`redis://${host}:${port}`, ...words)
  }
  return {
    leads: clusterClient(timeoutMillis).leads,
    write: (url, value) => atPrimary(url, "SADD", "writes", value),
    read: (url) => atPrimary(url, "SMEMBERS", "writes")
  }
}
