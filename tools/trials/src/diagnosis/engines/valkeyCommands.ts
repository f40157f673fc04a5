/** Sends commands to a Valkey or Redis server, as its operator. */
import { readFileSync } from "node:fs"

import { redisThrough } from "@coterie/tools-engines"

import { retry } from "../../harness/waiting.ts"
import { requestMillis } from "../Engine.ts"
import type { Server } from "../Server.ts"

export const send = redisThrough(
  ({ host, port, tls }: Server) => ({ host, port, tls: tls && { ca: readFileSync(tls.certificate) } }),
  requestMillis
)

/** Returns the repair. */
export const setConfig = async (server: Server, name: string, value: string) => {
  const before = (await send(server, `CONFIG GET ${name}`)).slice(name.length + 1)
  await send(server, `CONFIG SET ${name}`, value)
  return () => retry(() => send(server, `CONFIG SET ${name}`, before))
}
