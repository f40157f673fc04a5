/**
 * SWIM's transport on a real network: packets over UDP and streams over TCP, on one port.
 *
 * It uses Node's sockets directly, because their events deliver packets in the same turn of the event loop in which
 * they were read. Effect's `DatagramSocket` is a queue between fibers, and does not guarantee that.
 */
import { createSocket, type SocketOptions, type Socket as UdpSocket } from "node:dgram"
import { isIP, isIPv6, type Socket as TcpSocket } from "node:net"

import { Clock, Effect, Layer, Metric, Schema } from "effect"

import { formatHostPort, isWildcard } from "../platform/hostPort.ts"
import { checkOptions, checkPort } from "../platform/options.ts"
import { SwimTransport, type SwimTransportHandler } from "../swim/SwimTransport.ts"
import { parseIpAddress } from "./ipAddress.ts"
import { resolveSeed } from "./seedNames.ts"
import { makeServing } from "./serving.ts"
import { codeOf, explainCode } from "./socketErrors.ts"
import { accept, connectTo, dial, kept, listen, makeLinger, makeRoomFor, streamOf } from "./tcpStreams.ts"
import { makeTlsStreams } from "./tlsStreams.ts"

export { splitSwimTransport } from "./split.ts"

/** Options of the transport in `@coterie/membership/transport/udp`. */
export interface UdpTransportOptions {
  /**
   * The IP address to bind, or `localhost` for `127.0.0.1`. `0.0.0.0` and `::` (IPv6 only) need `advertise`. Default
   * `127.0.0.1`.
   */
  readonly host?: string | undefined
  /** The port for both UDP and TCP; 0 takes a free port. Default 7946. */
  readonly port?: number | undefined
  /**
   * The address at which the others reach this node, as behind NAT: `203.0.113.7:7946`. Port 0 stands for the bound
   * port.
   */
  readonly advertise?: string | undefined
}

/** The port could not be opened. */
export class UdpTransportFailed extends Schema.TaggedError<UdpTransportFailed>()("UdpTransportFailed", {
  host: Schema.String,
  port: Schema.Int,
  detail: Schema.String
}) {
  override get message(): string {
    return `cannot open port ${this.port} on ${this.host} for UDP and TCP: ${this.detail}`
  }
}

const lost = Metric.counter("swim_packets_lost_total", {
  description: "Packets that this node could not send, by the system's error code",
  incremental: true
})

const droppedConnections = Metric.counter("swim_connections_dropped_total", {
  description: "TCP connections that were not accepted: too many open, or no descriptor left",
  incremental: true
})

/** Turns of the event loop that may hand packets over; each takes up to 32 from the system. */
const drainTurnsMax = 8

/** Tries to find a port that is free for both UDP and TCP. */
const freePortTries = 8

/** Members know each other by IP address, and this is the one name that needs no look-up. */
const withoutLocalhost = (text: string): string => text.replace(/^localhost(?=:|$)/i, "127.0.0.1")

const Options = Schema.Struct({
  host: Schema.optionalKey(Schema.String),
  advertise: Schema.optionalKey(Schema.String)
})

const build = Effect.fnUntraced(function* ({ port = 7946, ...options }: UdpTransportOptions) {
  yield* checkOptions("UdpTransport", Options, options, ["port"])
  yield* checkPort("UdpTransport", port)
  const host = withoutLocalhost(options.host ?? "localhost")
  const advertise = options.advertise === undefined ? undefined : withoutLocalhost(options.advertise)
  const failed = (detail: string) => new UdpTransportFailed({ host, port, detail })
  const context = yield* Effect.context()
  const serving = makeServing<SwimTransportHandler>()
  const linger = makeLinger(yield* Clock.Clock)
  const { connections, server, udp } = yield* bind(host, port).pipe(
    Effect.mapError((code) => failed(explainCode(code))),
    port === 0 ? Effect.retry({ times: freePortTries }) : (self) => self
  )
  const bound = udp.address().port
  const address = (advertise ?? formatHostPort({ host, port: bound })).replace(/:0$/, `:${bound}`)
  const parsed = parseIpAddress(address)
  if (parsed === undefined) return yield* failed(`${address} is not an address such as 203.0.113.7:7946`)
  if (isWildcard(parsed.host)) {
    return yield* failed(`other nodes cannot reach this node at ${address}; set advertise to one of its addresses`)
  }

  let packets = 0
  udp.on("message", (packet, from) => {
    packets += 1
    serving.handler()?.onPacket(packet, formatHostPort({ host: from.address, port: from.port }))
  })
  // Without listeners an error that no call reports would end the process.
  const noteLost = (code: string) => Metric.withAttributes(lost, { code }).updateUnsafe(1, context)
  udp.on("error", (error) => noteLost(codeOf(error)))
  const noteDropped = () => droppedConnections.updateUnsafe(1, context)
  server.on("error", noteDropped)
  server.on("drop", noteDropped)
  const streams = yield* makeTlsStreams((to) => dial(to, connections))
  const takeTls = makeRoomFor(server, streams.take)
  server.on("connection", (socket) => accept(serving, kept(connections, socket), { linger, takeTls }))

  return SwimTransport.of({
    address,
    isAddress: (text) => {
      const parsed = parseIpAddress(text)
      return parsed !== undefined && !isWildcard(parsed.host)
    },
    send: (to, packet) => {
      const target = parseIpAddress(to)
      if (target === undefined) return noteLost("EINVAL")
      udp.send(packet, target.port, target.host, (error) => {
        if (error === null) return
        noteLost(codeOf(error))
        if (unreachable.has(codeOf(error))) serving.handler()?.onUnreachable(to)
      })
    },
    connect: (to, handler) => streamOf(connectTo(to, connections), handler, linger),
    resolve: resolveSeed,
    drain: drainBy(() => packets),
    serve: serving.serve,
    streams: streams.port
  })
})

const unreachable: ReadonlySet<string> = new Set(["EHOSTUNREACH", "ENETUNREACH", "ECONNREFUSED"])

/** Addresses are numbers here: Node's own look-up would take each of them through the resolver's machinery. */
const lookup: NonNullable<SocketOptions["lookup"]> = (host, _, callback) => callback(null, host, isIP(host))

/** Both sockets on one port, until the scope closes; fails with what the system said. */
const bind = Effect.fnUntraced(function* (host: string, port: number) {
  const udp = yield* Effect.acquireRelease(
    Effect.callback<UdpSocket, string>((resume) => {
      const socket = createSocket(isIPv6(host) ? { type: "udp6", ipv6Only: true, lookup } : { type: "udp4", lookup })
      socket.once("error", (error) => {
        socket.close()
        resume(Effect.fail(codeOf(error)))
      })
      socket.bind({ port, address: host, exclusive: true }, () => {
        socket.removeAllListeners("error")
        resume(Effect.succeed(socket))
      })
    }),
    (socket) => Effect.callback<void>((resume) => void socket.close(() => resume(Effect.void)))
  )
  const connections = new Set<TcpSocket>()
  const server = yield* listen(host, udp.address().port, connections)
  return { udp, server, connections }
})

/** Takes turns of the event loop while they bring packets, after one that may have been spent elsewhere. */
const drainBy = (packets: () => number): Effect.Effect<void> =>
  Effect.callback<void>((resume) => {
    let turns = 0
    const turn = (before: number): void => {
      turns += 1
      const now = packets()
      if (turns >= drainTurnsMax || (turns > 1 && now === before)) return resume(Effect.void)
      setImmediate(turn, now)
    }
    setImmediate(turn, packets())
  })

/** Carries SWIM's packets over UDP, and its streams over TCP. */
export const UdpTransport = {
  /** Opens the port. Fails with `UdpTransportFailed` when it cannot be opened, or when others could not reach it. */
  layer: (options: UdpTransportOptions = {}): Layer.Layer<SwimTransport, UdpTransportFailed> =>
    Layer.effect(SwimTransport, build(options))
} as const
