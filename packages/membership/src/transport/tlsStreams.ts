/** `StreamPort` over TLS 1.3 with pre-shared keys. There are no certificates: the key proves both ends. */
import type { Socket } from "node:net"
import process from "node:process"
import type { Duplex } from "node:stream"
import { connect, createServer, type Server, type TLSSocket } from "node:tls"

import { Clock, Effect } from "effect"

import { monotonicMillisOf } from "../platform/monotonicMillis.ts"
import type { StreamPort, StreamTicket } from "./StreamPort.ts"

/** The port, and the way in for its listener. */
export interface TlsStreams {
  /** Undefined where TLS has no pre-shared keys. Calls then travel as messages. */
  readonly port: StreamPort | undefined
  /** Takes over a connection whose next bytes begin a TLS handshake. */
  readonly take: (socket: Duplex) => void
}

/** Bun and Deno accept `pskCallback` and ignore it, so only a failed handshake could tell. */
const hasPreSharedKeys = !("bun" in process.versions || "deno" in process.versions)

/** How long a ticket is valid, and how long a handshake may take. */
const ticketMillis = 10_000

/** Maximum number of unused tickets. The oldest gives way. */
const waitingMax = 1024

/** Node binds pre-shared keys to SHA-256. */
const protocol = { minVersion: "TLSv1.3", ciphers: "TLS_AES_128_GCM_SHA256" } as const

interface Expected extends StreamTicket {
  readonly onStream: (stream: Duplex) => void
  readonly expiresAtMillis: number
}

/** Makes a port. `dial` opens a plain connection that the listener at the address will pass to its `take`. */
export const makeTlsStreams = Effect.fnUntraced(function* (
  dial: (address: string) => Effect.Effect<Socket, string>
): Effect.fn.Return<TlsStreams> {
  const clock = yield* Clock.Clock
  const expected = new Map<string, Expected>()
  const find = (id: string) => {
    const ticket = expected.get(id)
    return ticket !== undefined && monotonicMillisOf(clock) < ticket.expiresAtMillis ? ticket : undefined
  }
  let server: Server | undefined

  return {
    port: hasPreSharedKeys
      ? {
          connect: (address, ticket) => Effect.flatMap(dial(address), (socket) => handshake(socket, ticket)),
          expect: (ticket, onStream) => {
            for (const id of expected.keys()) {
              if (expected.size < waitingMax && find(id) !== undefined) break
              expected.delete(id)
            }
            const expiresAtMillis = monotonicMillisOf(clock) + ticketMillis
            expected.set(ticket.id, { ...ticket, onStream, expiresAtMillis })
          }
        }
      : undefined,
    take: (socket) => {
      socket.on("error", ignore)
      if (expected.size === 0) return void socket.destroy()
      server ??= makeServer(find, (id) => expected.delete(id))
      server.emit("connection", socket)
    }
  }
})

/** A server that listens nowhere. `redeem` returns false for a ticket that was used already. */
const makeServer = (find: (id: string) => Expected | undefined, redeem: (id: string) => boolean): Server => {
  const tickets = new WeakMap<TLSSocket, Expected | undefined>()
  const server = createServer({
    ...protocol,
    handshakeTimeout: ticketMillis,
    pskCallback: (socket, id) => {
      const ticket = find(id)
      tickets.set(socket, ticket)
      return ticket?.key ?? null
    }
  })
  server.on("tlsClientError", (_, socket) => socket.destroy())
  return server.on("secureConnection", (socket) => {
    const ticket = tickets.get(socket)
    if (ticket !== undefined && redeem(ticket.id)) ticket.onStream(socket)
    else socket.destroy()
  })
}

const handshake = (socket: Socket, { id, key }: StreamTicket) =>
  Effect.callback<Duplex, string>((resume) => {
    const stream = connect({
      ...protocol,
      socket: socket.on("error", ignore),
      pskCallback: () => ({ identity: id, psk: key }),
      // Node asks this only when the other end shows a certificate in place of the key.
      checkServerIdentity: () => new Error("the other end does not know the key")
    })
    stream.on("error", ({ message }: Error) => resume(Effect.fail(message.trim())))
    stream.once("close", () => resume(Effect.fail("the connection was closed during the handshake")))
    stream.once("secureConnect", () => resume(Effect.succeed(stream)))
    return Effect.sync(() => stream.destroy())
  })

/** An error is followed by `close`; without a listener it would end the process. */
const ignore = (): void => undefined
