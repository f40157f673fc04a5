/** A POST with JSON over `node:http`, on connections that stay open, without encryption. */
import { once } from "node:events"
import { Agent, createServer, type IncomingMessage, request } from "node:http"

import { type Answer, type CallSystem, handle, type Question } from "../CallSystem.ts"

const readJson = <A>(message: IncomingMessage): Promise<A> =>
  new Promise((resolve) => {
    let text = ""
    message.on("data", (chunk: Buffer) => (text += chunk.toString()))
    message.on("end", () => resolve(JSON.parse(text) as A))
  })

/** Plain HTTP. */
export const system: CallSystem = {
  serve: ({ port }) => {
    const server = createServer((message, response) => {
      void readJson<Question>(message)
        .then(handle)
        .then((answer) => response.end(JSON.stringify(answer)))
    })
    return once(server.listen(port, "127.0.0.1"), "listening")
  },
  connect: async ({ port }) => {
    const options = { agent: new Agent({ keepAlive: true }), host: "127.0.0.1", port, method: "POST" }
    return (question) =>
      new Promise((resolve, reject) => {
        request(options, (message) => resolve(readJson<Answer>(message)))
          .on("error", reject)
          .end(JSON.stringify(question))
      })
  }
}
