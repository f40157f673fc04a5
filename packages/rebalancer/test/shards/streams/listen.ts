/** The front of the tests: a real server that forwards everything under one key. */
import { once } from "node:events"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"

import { onTestFinished } from "vitest"

import type { RunningShards } from "../../../src/runShards.ts"

/** A public server of this host; gives its address. */
export const listen = async (
  { forward }: RunningShards,
  before = (_request: IncomingMessage, _response?: ServerResponse): unknown => undefined
) => {
  const server = createServer(
    (request, response) => void Promise.resolve(before(request, response)).then(() => forward("key", request, response))
  )
  server.on("upgrade", (request, socket, head) => {
    before(request)
    forward("key", request, socket, head)
  })
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => server.close().closeAllConnections())
  return `127.0.0.1:${server.address().port}`
}
