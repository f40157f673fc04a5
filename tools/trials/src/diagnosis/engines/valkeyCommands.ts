/** Sends commands to a Valkey or Redis server, as its operator. */
import { readFileSync } from "node:fs"

import { Redis } from "ioredis"

import { keptConnections } from "../../harness/keptConnections.ts"
import { requestMillis } from "../Engine.ts"
import { retry } from "../faults.ts"
import type { Server } from "../Server.ts"

const withConnection = keptConnections(
  async ({ host, port, tls }: Server) => {
    const client = new Redis(port, host, {
      lazyConnect: true,
      retryStrategy: null,
      enableReadyCheck: false,
      connectTimeout: requestMillis,
      commandTimeout: requestMillis,
      ...(tls !== undefined && { tls: { ca: readFileSync(tls.certificate) } })
    })
    await client.on("error", () => undefined).connect()
    return client
  },
  (client) => client.disconnect()
)

/** The words of the command are separated by spaces. */
export const send = async (server: Server, command: string, ...more: ReadonlyArray<string>): Promise<string> => {
  const [name = "", ...words] = command.split(" ")
  return String(await withConnection(server, (client) => client.call(name, ...words, ...more)))
}

/** Returns the repair. */
export const setConfig = async (server: Server, name: string, value: string) => {
  const before = (await send(server, `CONFIG GET ${name}`)).slice(name.length + 1)
  await send(server, `CONFIG SET ${name}`, value)
  return () => retry(() => send(server, `CONFIG SET ${name}`, before))
}
