/** The limit: lines of JSON over one TCP connection, written in batches. No encryption, no routing, no timeouts, no errors. */
import { once } from "node:events"
import { connect, createServer, type Socket } from "node:net"

import { type Answer, type CallSystem, handle, type Question } from "../CallSystem.ts"

/** As in Coterie: the other process works on one batch while this one makes the next. */
const batchLines = 32

/** Hands over the messages that arrive, and returns how to send one. */
const exchangeLines = (socket: Socket, onMessage: (id: number, value: unknown) => void) => {
  let rest = ""
  socket.setNoDelay().setEncoding("utf8")
  socket.on("data", (text: string) => {
    const lines = (rest + text).split("\n")
    rest = lines.pop() ?? ""
    for (const line of lines) onMessage(...(JSON.parse(line) as [number, unknown]))
  })
  let batch: Array<string> = []
  const flush = (): void => {
    if (batch.length > 0) socket.write(batch.join(""))
    batch = []
  }
  return (id: number, value: unknown): void => {
    if (batch.length === 0) setImmediate(flush)
    if (batch.push(`${JSON.stringify([id, value])}\n`) === batchLines) flush()
  }
}

/** A bare socket. */
export const system: CallSystem = {
  serve: ({ port }) => {
    const server = createServer((socket) => {
      const send = exchangeLines(socket, (id, question) => {
        void handle(question as Question).then((answer) => send(id, answer))
      })
    })
    return once(server.listen(port, "127.0.0.1"), "listening")
  },
  connect: async ({ port }) => {
    const open = new Map<number, (answer: Answer) => void>()
    const send = exchangeLines(connect(port, "127.0.0.1"), (id, answer) => {
      open.get(id)?.(answer as Answer)
      open.delete(id)
    })
    let lastId = 0
    return (question) =>
      new Promise((resolve) => {
        open.set(++lastId, resolve)
        send(lastId, question)
      })
  }
}
