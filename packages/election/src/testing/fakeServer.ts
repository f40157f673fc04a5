/** What the fakes of engines share: HTTP servers on loopback, and the ways in which a server can misbehave. */
import type { IncomingMessage, Server, ServerResponse } from "node:http"
import { connect, type Socket } from "node:net"

import { Effect } from "effect"

/** What a server sends instead of an answer. */
export type Misbehaviour =
  | {
      readonly _tag: "Answers"
      readonly status: number
      readonly body: string
      readonly headers?: Readonly<Record<string, string>>
    }
  /** Takes the request and says nothing. */
  | { readonly _tag: "Silent" }
  /** Starts a body and never ends it, slowly. */
  | { readonly _tag: "Stalls" }
  /** Sends a body without end, as fast as it is read. */
  | { readonly _tag: "Floods" }
  /** Speaks something else than HTTP. */
  | { readonly _tag: "Gibberish" }
  /** Closes the connection. */
  | { readonly _tag: "HangsUp" }

/** Listens on loopback and gives the port; 0 asks for a free one. */
export const listen = (server: Server, port: number): Effect.Effect<number> =>
  Effect.callback<number>((resume) => {
    const fail = (error: Error) => resume(Effect.die(error))
    server.once("error", fail).listen(port, "127.0.0.1", () => {
      server.off("error", fail)
      resume(Effect.succeed(portOf(server)))
    })
  })

const portOf = (server: Server): number => {
  const address = server.address()
  return typeof address === "object" && address !== null ? address.port : 0
}

/** Closes the server and its connections. */
export const close = (server: Server): Effect.Effect<void> =>
  Effect.callback<void>((resume) => {
    server.close(() => resume(Effect.void))
    server.closeAllConnections()
  })

/**
 * Closes a server that will listen on its port again. It first hangs up on a connection of its own: while that is in
 * TIME_WAIT, for a minute, the kernel gives the port to nobody who asks for a free one.
 */
export const closeKeepingPort = (server: Server): Effect.Effect<void> =>
  Effect.callback<void>((resume) => {
    if (!server.listening) return resume(Effect.void)
    const client = connect(portOf(server), "127.0.0.1")
    server.on("connection", hangUp)
    client
      .on("error", () => {})
      .once("close", () => {
        server.off("connection", hangUp)
        resume(close(server))
      })
  })

const hangUp = (socket: Socket): void => void socket.destroy()

export const textOf = async (message: IncomingMessage): Promise<string> => {
  const parts: Array<string> = []
  for await (const part of message.setEncoding("utf8")) parts.push(String(part))
  return parts.join("")
}

/** Sends what no engine would. */
export const misbehave = (how: Misbehaviour, response: ServerResponse): void => {
  switch (how._tag) {
    case "Answers":
      response.writeHead(how.status, how.headers).end(how.body)
      return
    case "Silent":
      return
    case "Stalls":
      response.writeHead(200).write("{")
      return
    case "Floods":
      flood(response.writeHead(200))
      return
    case "Gibberish":
      response.socket?.end("SSH-2.0-gibberish\r\n\r\n")
      return
    case "HangsUp":
      response.socket?.destroy()
      return
  }
}

const flood = (response: ServerResponse): void => {
  const write = () => {
    while (!response.destroyed && response.write(" ".repeat(65_536)));
  }
  response.on("drain", write)
  write()
}
