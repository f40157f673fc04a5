/** The owner's end of a forwarded connection: the user's HTTP server gets it as a socket. */
import { createServer, type RequestListener, Server } from "node:http"
import { nextTick } from "node:process"
import { setTimeout } from "node:timers"

import { OptionInvalid } from "@coterie/membership"

import type { Handler } from "../calls/handlers.ts"
import { ChannelSocket } from "./ChannelSocket.ts"

/** Time for a response to end, or for a WebSocket to say why it closes, when the shard is leaving. */
const closingMillis = 100

/** A forwarded connection at the owner. It has the addresses of the client's own socket. */
export class ForwardedSocket extends ChannelSocket {
  /** The key that it was forwarded for. */
  shardKey = ""
}

/** A handler of connections. When the shard is leaving, a request without a response is waited for like a call, and all others are closed. */
export const connectionHandler = (given: Server | RequestListener): Handler => {
  const server = typeof given === "function" ? createServer(given) : given
  if (!(server instanceof Server)) {
    const detail =
      "serve takes a request listener or a Server of node:http, such as the one that a WebSocket server is attached to"
    throw new OptionInvalid({ of: "runShards", option: "serve", detail })
  }
  return ({ key, question: addresses }, run) => {
    const socket = Object.assign(new ForwardedSocket(run.isMine), addresses, { shardKey: key })
    socket.once("close", () => run.answer(null))
    run.onLeaving(() => {
      const closeOnceAnswered = (): void => {
        if (socket.destroyed) return
        setTimeout(socket.hasWritten ? () => socket.destroy() : closeOnceAnswered, closingMillis).unref()
      }
      closeOnceAnswered()
    })
    socket.channel.peer = run.attempt.channel?.open(socket.channel)
    nextTick(() => socket.destroyed || server.emit("connection", socket))
    return () => socket.destroy()
  }
}
