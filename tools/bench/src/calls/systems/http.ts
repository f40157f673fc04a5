/** A POST with JSON over `node:http`, on connections that stay open. */
import { once } from "node:events"
import { Agent, createServer, type IncomingMessage, type RequestListener, request } from "node:http"
import * as secure from "node:https"

import type { CallSystem, Message, Method } from "../CallSystem.ts"

const readJson = <A>(message: IncomingMessage): Promise<A> =>
  new Promise((resolve) => {
    let text = ""
    message.on("data", (chunk: Buffer) => (text += chunk.toString()))
    message.on("end", () => resolve(JSON.parse(text) as A))
  })

const listenerOf =
  ({ handle }: Method): RequestListener =>
  (message, response) => {
    void readJson<Message>(message)
      .then(handle)
      .then((answer) => response.end(JSON.stringify(answer)))
  }

/** Plain HTTP. */
export const system: CallSystem = {
  serve: ({ port, tls }, method) => {
    const listener = listenerOf(method)
    const server = tls === undefined ? createServer(listener) : secure.createServer(tls, listener)
    return once(server.listen(port, "127.0.0.1"), "listening")
  },
  connect: async ({ port, tls }) => {
    const agent =
      tls === undefined ? new Agent({ keepAlive: true }) : new secure.Agent({ keepAlive: true, ca: tls.cert })
    const send = tls === undefined ? request : secure.request
    const options = { agent, host: "127.0.0.1", port, method: "POST" }
    return (question) =>
      new Promise((resolve, reject) => {
        send(options, (message) => resolve(readJson<Message>(message)))
          .on("error", reject)
          .end(JSON.stringify(question))
      })
  }
}
