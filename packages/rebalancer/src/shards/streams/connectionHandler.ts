/** The owner's end of a forwarded connection: the user's HTTP server gets it as a socket, which carries one request. */
import { subscribe } from "node:diagnostics_channel"
import { createServer, type IncomingMessage, type RequestListener, Server } from "node:http"
import { performance } from "node:perf_hooks"
import { nextTick } from "node:process"
import { setTimeout } from "node:timers"

import { OptionInvalid } from "@coterie/membership"
import { Cause } from "effect"

import { ownerLost } from "../calls/Attempt.ts"
import type { Handler } from "../calls/handlers.ts"
import type { ConnectionAnswer, ConnectionQuestion } from "./connectionMessages.ts"
import { connectionReset, ForwardedSocket } from "./ForwardedSocket.ts"

/** Time for a response to end, or for a WebSocket to say why it closes, when the shard is leaving. */
const closingMillis = 100

/** Time for the response to a repeatable request to begin, when the shard is leaving. */
const repeatAfterMillis = 1000

export const connectionHandler = (given: Server | RequestListener): Handler => {
  const server = typeof given === "function" ? createServer(reportingThrown(given)) : given
  if (!(server instanceof Server)) {
    const detail =
      "serve takes a request listener or a Server of node:http, such as the one that a WebSocket server is attached to"
    throw new OptionInvalid({ of: "runShards", option: "serve", detail })
  }
  watchResponses()
  return ({ key, question }, run) => {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Only `forward` opens connections.
    const client = question as ConnectionQuestion
    const socket = new ForwardedSocket(key, client, {
      isMine: run.isMine,
      // Express and Fastify turn what a handler throws into such a status.
      onStatus: (status) => run.count(status >= 500 ? Cause.fail(`it responded with status ${status}`) : undefined),
      onThrown: (thrown) => run.count(Cause.fail(thrown))
    })
    const answer: (value: ConnectionAnswer) => void = run.answer
    socket.once("close", () => (run.isMine() ? answer(socket.ending) : run.end(ownerLost)))
    run.onLeaving((reason) => {
      // A request that has made the work fail would make it fail again.
      const isRepeated = client.isRepeatable === true && reason === "shardLeaves"
      const waitMillis = isRepeated ? Math.min(repeatAfterMillis, run.handOverMillis / 2) : Infinity
      closeForMove(socket, performance.now() + waitMillis, () => answer("unanswered"))
    })
    socket.channel.peer = run.attempt.channel?.open(socket.channel)
    nextTick(() => socket.destroyed || server.emit("connection", socket))
    return () => socket.destroy(socket.writableEnded ? undefined : connectionReset("read ECONNRESET"))
  }
}

/**
 * The error is thrown on, so it reaches the process as it would from a plain server. A process that survives it never
 * responds.
 */
const reportingThrown = (listener: (...args: Parameters<RequestListener>) => unknown): RequestListener =>
  function (this: Server, request, response) {
    const { socket } = request
    const reportAndThrow = (thrown: unknown): never => {
      if (socket instanceof ForwardedSocket) socket.reportThrown(thrown)
      throw thrown
    }
    try {
      const result = listener.call(this, request, response)
      // Returned for the sake of Node's `captureRejections`.
      return result instanceof Promise ? result.catch(reportAndThrow) : result
    } catch (thrown) {
      return reportAndThrow(thrown)
    }
  }

/**
 * A request is waited for like a call, until it has its response and its body. One that is still unanswered at
 * `repeatMillis` is given back.
 */
const closeForMove = (socket: ForwardedSocket, repeatMillis: number, giveBack: () => void): void => {
  const check = (): void => {
    if (socket.destroyed) return
    if (socket.hasResponded && !socket.isAwaitingBody)
      return void setTimeout(() => socket.leave(), closingMillis).unref()
    const leftMillis = repeatMillis - performance.now()
    if (leftMillis > 0) return void setTimeout(check, Math.min(closingMillis, leftMillis)).unref()
    socket.destroy()
    giveBack()
  }
  check()
}

let isWatching = false

/**
 * Unlike a listener on the user's server, Node's diagnostics also report the responses to `checkContinue`, and those of
 * Node itself.
 */
const watchResponses = (): void => {
  if (isWatching) return
  isWatching = true
  subscribe("http.server.response.finish", (message) => {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- Node documents this message.
    const { request, socket } = message as { request: IncomingMessage; socket: unknown }
    if (socket instanceof ForwardedSocket) socket.closeAfter(request)
  })
}
