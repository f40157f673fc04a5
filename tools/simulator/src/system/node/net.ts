/**
 * `node:net`, `node:http` and `node:tls` on the simulated network. HTTP is Node's own; TLS only names its key and
 * encrypts nothing.
 */
import { EventEmitter } from "node:events"
import http from "node:http"
import net from "node:net"
import { TLSSocket } from "node:tls"

import type { Process } from "../world/Process.ts"
import { bindPort, systemError } from "./ports.ts"
import { type Accept, TcpSocket } from "./TcpSocket.ts"

interface Target {
  readonly host?: string | null | undefined
  readonly port?: number | string | null | undefined
}

const connect = (process: Process, { host, port }: Target): TcpSocket =>
  new TcpSocket(process).connect(host ?? "localhost", Number(port))

/** Node's HTTP server marks a connection with its parser, and with the response that it is writing. */
const isIdleHttp = (socket: TcpSocket): boolean =>
  Boolean(Reflect.get(socket, "parser")) && ((Reflect.get(socket, "_httpMessage") as unknown) ?? null) === null

/** Gives a server the methods by which it listens. */
const listening = <Server extends EventEmitter>(process: Process, server: Server) => {
  const connections = new Set<TcpSocket>()
  let bound: ReturnType<typeof bindPort>
  let onClosed: (() => void) | undefined
  const closeIfEmpty = (): void => {
    if (connections.size > 0 || onClosed === undefined) return
    process.post(onClosed)
    onClosed = undefined
  }
  const accept: Accept = () => {
    const socket = new TcpSocket(process, server instanceof http.Server)
    connections.add(socket.once("close", () => connections.delete(socket) && closeIfEmpty()))
    process.post(() => (bound === undefined ? socket.destroy() : server.emit("connection", socket)))
    return socket
  }
  Object.defineProperty(server, "listening", { get: () => bound !== undefined })
  return Object.assign(server, {
    listen: (where: number | Target, ...rest: ReadonlyArray<unknown>) => {
      const onListening = rest.find((argument) => typeof argument === "function") as (() => void) | undefined
      bound = bindPort(process, "tcp", Number(typeof where === "number" ? where : where.port), accept)
      process.post(() => (bound ? onListening?.() : server.emit("error", systemError("EADDRINUSE"))))
      return server
    },
    address: () => bound?.address ?? null,
    close: (callback = () => {}) => {
      bound?.release()
      bound = undefined
      onClosed = callback
      for (const socket of connections) if (isIdleHttp(socket)) socket.destroy()
      closeIfEmpty()
    },
    closeAllConnections: () => {
      for (const socket of connections) socket.destroy()
    }
  })
}

/** `node:net` of a process. */
export const netOf = (process: Process) => ({
  isIP: net.isIP,
  isIPv4: net.isIPv4,
  isIPv6: net.isIPv6,
  BlockList: net.BlockList,
  connect: (target: Target) => connect(process, target),
  createServer: () => listening(process, new EventEmitter())
})

/** `node:http` of a process. */
export const httpOf = (process: Process): Readonly<Record<string, unknown>> => {
  class Agent extends http.Agent {
    override createConnection(target: Target): TcpSocket {
      return connect(process, target)
    }
  }
  const simulated = (options: http.RequestOptions) =>
    options.agent instanceof Agent ? options : { ...options, agent: new Agent() }
  return {
    Agent,
    STATUS_CODES: http.STATUS_CODES,
    Server: http.Server,
    ServerResponse: http.ServerResponse,
    createServer: (options: http.ServerOptions = {}) => listening(process, http.createServer(options)),
    request: (target: URL | string | http.RequestOptions, options: http.RequestOptions = {}) =>
      target instanceof URL || typeof target === "string"
        ? http.request(target, simulated(options))
        : http.request(simulated(target))
  }
}

/** The first byte of a TLS handshake. */
const hello = "\x16"

/** Waits for the other end's half of the handshake, and leaves later bytes to the next reader. */
const readHello = (socket: TcpSocket, then: (identity: string) => void): void => {
  socket.resume().once("data", (bytes: Buffer) => {
    const end = bytes.indexOf("\n")
    Object.assign(socket, { readableFlowing: null })
    if (end + 1 < bytes.length) socket.unshift(bytes.subarray(end + 1))
    then(bytes.toString("utf8", 1, end))
  })
}

/** `node:tls` with pre-shared keys. */
export const tls = {
  TLSSocket,
  connect: ({ pskCallback, socket }: { socket: TcpSocket; pskCallback: () => { identity: string } }) => {
    socket.write(`${hello}${pskCallback().identity}\n`)
    readHello(socket, () => socket.emit("secureConnect"))
    return socket
  },
  createServer: ({ pskCallback }: { pskCallback: (socket: TcpSocket, identity: string) => unknown }) => {
    const server = new EventEmitter()
    return server.on("connection", (socket: TcpSocket) =>
      readHello(socket, (identity) => {
        if (pskCallback(socket, identity) === null) return void socket.destroy()
        socket.write(`${hello}\n`)
        server.emit("secureConnection", socket)
      })
    )
  }
}
