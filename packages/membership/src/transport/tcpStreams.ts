/** SWIM's streams over TCP: listening, connecting and closing. */
import { connect as connectTcp, createServer, isIPv6, type Server, type Socket as TcpSocket } from "node:net"

import { type Clock, Effect, type Scope } from "effect"

import { makeAlarm } from "../platform/alarm.ts"
import type { SwimStream, SwimStreamHandler, SwimTransportHandler } from "../swim/SwimTransport.ts"
import { parseIpAddress } from "./ipAddress.ts"
import type { Serving } from "./serving.ts"
import { codeOf, explainCode } from "./socketErrors.ts"

/**
 * Most TCP connections from others at once, lasting streams aside; more than 128 streams of a node and those that are
 * closing.
 */
const connectionsMax = 256

/** Most lasting streams from others that are not counted among those. */
const lastingMax = 4096

/** The first byte of a TLS handshake; SWIM's frames begin with 0xc0. */
const tlsHandshake = 0x16

/** A connection over which everything was said is given so long to be closed by the other side, in ms. */
const closingMillis = 5000

/** Most connections that wait for the other side to close them; the oldest goes first. */
const closingMax = 64

/** A listener; it closes after all connections of the node. */
export const listen = (
  host: string,
  port: number,
  connections: ReadonlySet<TcpSocket>
): Effect.Effect<Server, string, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.callback<Server, string>((resume) => {
      const server = createServer({ noDelay: true })
      server.maxConnections = connectionsMax
      server.once("error", (error) => resume(Effect.fail(codeOf(error))))
      server.listen({ port, host, exclusive: true, ipv6Only: isIPv6(host) }, () => {
        server.removeAllListeners("error")
        resume(Effect.succeed(server))
      })
    }),
    (server) =>
      Effect.callback<void>((resume) => {
        server.close(() => resume(Effect.void))
        for (const socket of connections) socket.destroy()
      })
  )

/** Keeps a connection in the set while it is open. */
export const kept = (connections: Set<TcpSocket>, socket: TcpSocket): TcpSocket => {
  connections.add(socket)
  return socket.once("close", () => connections.delete(socket))
}

/** A connection that may still be opening. */
export const connectTo = (address: string, connections: Set<TcpSocket>): TcpSocket => {
  const { host, port } = parseIpAddress(address) ?? { host: "", port: 0 }
  return kept(connections, connectTcp({ host, port, noDelay: true }))
}

/** A connection that is established. */
export const dial = (address: string, connections: Set<TcpSocket>) =>
  Effect.callback<TcpSocket, string>((resume) => {
    const socket = connectTo(address, connections)
    socket.once("error", (error) => resume(Effect.fail(explainCode(codeOf(error)))))
    socket.once("connect", () => resume(Effect.succeed(socket)))
    return Effect.sync(() => socket.destroy())
  })

/** Lasting streams must not use up the connections that probes and joins need. */
export const makeRoomFor =
  (server: Server, take: (socket: TcpSocket) => void) =>
  (socket: TcpSocket): void => {
    if (server.maxConnections >= connectionsMax + lastingMax) return void socket.destroy()
    server.maxConnections += 1
    take(socket.once("close", () => (server.maxConnections -= 1)))
  }

/**
 * A connection is a stream of SWIM until its first byte says otherwise: SWIM's limits for strangers hold from the
 * start.
 */
export const accept = (
  serving: Serving<SwimTransportHandler>,
  socket: TcpSocket,
  { linger, takeTls }: { readonly linger: Linger; readonly takeTls: (socket: TcpSocket) => void }
): void => {
  const handler = serving.handler()
  if (handler === undefined) {
    socket.on("error", () => undefined).destroy()
    return
  }
  let own: SwimStreamHandler | undefined
  const forOwn: SwimStreamHandler = {
    onBytes: (bytes) => own?.onBytes(bytes),
    onClosed: (detail) => own?.onClosed(detail)
  }
  socket.once("data", (bytes: Buffer) => {
    if (bytes[0] !== tlsHandshake) return
    own?.onClosed("the connection is a lasting stream")
    own = undefined
    socket.removeAllListeners("data").pause().unshift(bytes)
    takeTls(socket)
  })
  const stream = streamOf(socket, forOwn, linger)
  own = handler.onStream(stream, peerOf(socket))
}

/** Where a connection comes from; undefined numbers are those of one that is gone already. */
const peerOf = ({ remoteAddress = "unknown", remotePort }: TcpSocket): string =>
  isIPv6(remoteAddress) ? `[${remoteAddress}]:${remotePort}` : `${remoteAddress}:${remotePort}`

/** Waits for the other side to close a connection, so that it can read what was said last, but not for long. */
type Linger = (socket: TcpSocket) => void

/** Limits the time and the number of connections that wait to be closed. */
export const makeLinger = (clock: Clock.Clock): Linger => {
  const closing = new Set<TcpSocket>()
  return (socket) => {
    const limit = makeAlarm(clock, () => void socket.destroy())
    limit.setIn(closingMillis)
    closing.add(socket)
    socket.once("close", () => {
      closing.delete(socket)
      limit.clear()
    })
    const [oldest] = closing
    if (closing.size <= closingMax || oldest === undefined) return
    closing.delete(oldest)
    oldest.destroy()
  }
}

/** The stream over a connection; it closes when either side is done. */
export const streamOf = (socket: TcpSocket, handler: SwimStreamHandler, linger: Linger): SwimStream => {
  let detail = "the connection was closed"
  const onBytes = (bytes: Uint8Array) => handler.onBytes(bytes)
  socket.on("data", onBytes)
  socket.on("error", (error) => (detail = explainCode(codeOf(error))))
  socket.once("close", () => handler.onClosed(detail))
  return {
    write: (bytes, sent) =>
      void socket.write(bytes, (error) => {
        if (error === undefined || error === null) sent?.()
      }),
    end: () => {
      // Until everything is sent it stays while it sends: what comes in, which is not read, does not keep it.
      socket.pause().setTimeout(closingMillis, () => socket.destroy())
      socket.once("finish", () => {
        socket.off("data", onBytes).resume()
        linger(socket)
      })
      socket.end()
    },
    destroy: () => void socket.destroy()
  }
}
