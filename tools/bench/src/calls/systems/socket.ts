/** The limit: lines of JSON over one TCP connection, written in batches. No routing, no timeouts, no errors. */
import { once } from "node:events"
import { connect, createServer, type Socket } from "node:net"
import * as secure from "node:tls"

import type { CallSystem, Message } from "../CallSystem.ts"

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
  serve: ({ port, tls }, { handle }) => {
    const onSocket = (socket: Socket): void => {
      const send = exchangeLines(socket, (id, question) => {
        void handle(question as Message).then((answer) => send(id, answer))
      })
    }
    const server = tls === undefined ? createServer(onSocket) : secure.createServer(tls, onSocket)
    return once(server.listen(port, "127.0.0.1"), "listening")
  },
  connect: async ({ port, tls }) => {
    const host = "127.0.0.1"
    const socket = tls === undefined ? connect(port, host) : secure.connect({ port, host, ca: tls.cert })
    const open = new Map<number, (answer: Message) => void>()
    const send = exchangeLines(socket, (id, answer) => {
      open.get(id)?.(answer as Message)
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
