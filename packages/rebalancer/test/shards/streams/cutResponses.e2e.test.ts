/** A client must be able to tell a response that a move has cut from a complete one, whatever marks the end of its body. */
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import { createServer as createSecureServer } from "node:https"
import { connect } from "node:net"
import { connect as connectSecurely } from "node:tls"

import { selfSigned } from "@coterie/tools-engines"
import { Effect } from "effect"
import { describe, expect, it, onTestFinished } from "vitest"

import { places } from "./places.ts"
import { soon } from "./RawClient.ts"

const run = (_, { serve }) =>
  serve(({ url }, response) => {
    if (url === "/length") response.setHeader("content-length", 100)
    if (url === "/unframed") response.removeHeader("transfer-encoding")
    response.write("first row\n")
    if (url === "/whole") response.end()
  })

const tls = await Effect.runPromise(
  Effect.scoped(
    Effect.map(selfSigned, ({ files }) => ({
      cert: readFileSync(files.certificate),
      key: readFileSync(files.key)
    }))
  )
)

/** Sends a request through a front of its own, and waits for the first row. */
const ask = async ({ forward }, line, isSecure = false) => {
  const listener = (request, response) => forward("key", request, response)
  const front = isSecure ? createSecureServer(tls, listener) : createServer(listener)
  await once(front.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => front.close().closeAllConnections())
  const address = { host: "127.0.0.1", port: front.address().port, rejectUnauthorized: false }
  const client = isSecure ? connectSecurely(address) : connect(address)
  let text = ""
  client.on("data", (bytes) => (text += bytes)).write(`GET ${line}\r\nHost: app\r\n\r\n`)
  const ending = new Promise((resolve) => client.on("end", () => resolve("closed")).on("error", () => resolve("reset")))
  await soon(() => text.includes("first row"))
  return async () => ({ ending: await ending, text })
}

describe.each(Object.entries(places))("forwarded %s", (_, place) => {
  it("a response that a move cuts never looks complete", async () => {
    const { move, reader } = await place({ run })
    const whole = await ask(reader, "/whole HTTP/1.0")
    expect((await whole()).ending).toBe("closed")
    const [chunks, length, ...unframed] = await Promise.all([
      ask(reader, "/ HTTP/1.1"),
      ask(reader, "/length HTTP/1.0"),
      ask(reader, "/ HTTP/1.0"),
      ask(reader, "/ HTTP/1.0", true),
      ask(reader, "/unframed HTTP/1.1")
    ])
    await move()
    expect((await chunks()).text).toMatch(/chunked.*first row\n\r\n$/s)
    expect((await length()).text).toMatch(/content-length: 100.*first row\n$/s)
    for (const response of unframed) expect((await response()).ending).toBe("reset")
  })
})
