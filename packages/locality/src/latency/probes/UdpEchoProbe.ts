/**
 * `RttProbe` by a UDP echo between agents: one packet each way, handled by the agent's process.
 *
 * The layer also responds to the others' echoes, so every measured agent must run it. Packets are authenticated with
 * the cluster's shared key: they carry an HMAC-SHA256 truncated to 16 bytes, a nonce, and the wall-clock time. A peer
 * whose clock is more than 5 s off gets responses from its second request on. Invalid packets are dropped and counted.
 * A response is never longer than its request.
 */
import { createHmac, hkdfSync, randomBytes, timingSafeEqual } from "node:crypto"
import { isIP } from "node:net"

import { monotonicMillis } from "@coterie/membership"
import { parseHostPort } from "@coterie/membership/internal/hostPort"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { checkOptions, OptionInvalid, type TimeInput } from "@coterie/membership/internal/options"
import { addressesOf } from "@coterie/membership/internal/sharedLookup"
import { Clock, Deferred, Duration, Effect, Layer, Redacted, Result, Schedule } from "effect"
import { NetAddress } from "effect/net"
import { DatagramSocket } from "effect/socket"

import { countEchoDropped, type EchoDrop } from "../../placement/localityMetrics.ts"
import { decodeEcho, type EchoPacket, encodeEcho, echoBytes, sealBytes } from "./core/echoPacket.ts"
import { isFresh, type SenderClocks } from "./core/senderClocks.ts"
import { type SourceRates, takeToken } from "./core/sourceRates.ts"
import { EchoLimits, unlessLate } from "./loopLateness.ts"
import { ProbeFailed, type ProbeTarget, RttProbe } from "./RttProbe.ts"

/** Options of `UdpEchoProbe`. */
export interface UdpEchoProbeOptions {
  /** The secret that all agents of the cluster share. Fewer than 16 characters is a defect. */
  readonly key: Redacted.Redacted
  /** The address of the agent beside a replica, host:port; undefined where none is known. */
  readonly addressOf: (target: ProbeTarget) => Effect.Effect<string | undefined>
  /** How long one echo may take. Default 3 s. */
  readonly timeout?: TimeInput
  /** A sample during which this process's event loop was later than this is not used. Default 5 ms. */
  readonly latenessMax?: TimeInput
}

/** Measures round trips with UDP echoes. */
export const UdpEchoProbe = {
  /**
   * Measures and answers until its scope closes. Fails when the socket cannot be opened; one that breaks later is
   * opened again every second.
   */
  layer: (
    options: UdpEchoProbeOptions
  ): Layer.Layer<RttProbe, DatagramSocket.DatagramSocketError, DatagramSocket.DatagramSocket> =>
    Layer.effect(
      RttProbe,
      Effect.suspend(() => make(options))
    )
}

const keyLengthMin = 16

/** An echo that is in progress. */
type Pending = Deferred.Deferred<bigint>

const make = Effect.fnUntraced(function* (options: UdpEchoProbeOptions) {
  const limits = yield* checkOptions("UdpEchoProbe", EchoLimits, options, ["key", "addressOf"])
  const secret = Redacted.value(options.key)
  if (secret.length < keyLengthMin) {
    return yield* Effect.die(
      new OptionInvalid({
        of: "UdpEchoProbe",
        option: "key",
        detail: `key must have ${keyLengthMin} characters or more`
      })
    )
  }
  const seal = sealer(secret)
  const socket = yield* DatagramSocket.DatagramSocket
  const writer = yield* socket.writer
  const pending = new Map<string, Pending>()
  const rates: SourceRates = new Map()
  const senders: SenderClocks = new Map()
  const receive = Effect.fnUntraced(function* (datagram: DatagramSocket.Datagram) {
    const packet = openPacket(seal, datagram.payload)
    if (typeof packet === "string") return yield* countEchoDropped(packet)
    if (packet.kind === "reply") {
      const waiting = pending.get(nameOf(packet.nonce))
      return waiting === undefined
        ? yield* countEchoDropped("unexpected")
        : yield* Deferred.succeed(waiting, yield* Clock.monotonicTimeNanos)
    }
    const source = NetAddress.formatIp(datagram.address.address)
    const sender = `${source} ${datagram.address.port}`
    if (!isFresh(senders, sender, packet, yield* Clock.currentTimeMillis)) return yield* countEchoDropped("stale")
    if (!takeToken(rates, source, yield* monotonicMillis)) return yield* countEchoDropped("rate")
    yield* writer
      .write({ payload: seal({ ...packet, kind: "reply" }), address: datagram })
      .pipe(Effect.catch(() => countEchoDropped("unsent")))
  })
  const opened = yield* Deferred.make<NetAddress.InetAddress, DatagramSocket.DatagramSocketError>()
  yield* socket.reader.pipe(
    Effect.tap(({ address }) => Deferred.succeed(opened, address)),
    Effect.flatMap((reader) =>
      Effect.forever(Effect.flatMap(reader.pull, (datagrams) => Effect.forEach(datagrams, receive, { discard: true })))
    ),
    Effect.scoped,
    Effect.tapError((error) =>
      Effect.andThen(
        Deferred.fail(opened, error),
        Effect.logWarning("the socket of echoes broke", { message: error.message }).pipe(logSeldom("echo socket broke"))
      )
    ),
    Effect.retry(Schedule.spaced("1 second")),
    keepRunning("udp_echo"),
    Effect.forkScoped
  )
  const family = (yield* Deferred.await(opened))._tag === "InetAddressV6" ? 6 : 4
  return { measure: makeMeasure({ ...options, ...limits }, { seal, pending, family, write: writer.write }) }
})

interface Line {
  readonly seal: Seal
  readonly pending: Map<string, Pending>
  /** Which addresses the socket can send to. */
  readonly family: 4 | 6
  readonly write: DatagramSocket.Writer["write"]
}

const makeMeasure = (
  { addressOf, latenessMax, timeout }: typeof EchoLimits.Type & Pick<UdpEchoProbeOptions, "addressOf">,
  { family, pending, seal, write }: Line
) =>
  Effect.fn("UdpEchoProbe.measure")(function* (target: ProbeTarget) {
    const text = yield* addressOf(target)
    const refuse = (kind: ProbeFailed["kind"], detail: string) =>
      new ProbeFailed({ id: target.id, address: text ?? "", kind, detail })
    if (text === undefined) return yield* refuse("unreachable", "no agent is known beside it")
    const endpoint = parseHostPort(text)
    if (endpoint === undefined) {
      return yield* refuse("invalidAddress", "not an address; expected host:port, such as 10.0.0.1:7481")
    }
    const ip = yield* Effect.timeoutOrElse(lookupIp(endpoint.host, family), {
      duration: timeout,
      orElse: () => Effect.undefined
    })
    const address = NetAddress.inetAddressFromIpString(ip ?? "", endpoint.port)
    if (Result.isFailure(address)) {
      return yield* refuse("unreachable", `no IPv${family} address is known for ${endpoint.host}`)
    }
    const nonce = randomBytes(16)
    const echo = Effect.gen(function* () {
      const answered = yield* Deferred.make<bigint>()
      const atMillis = yield* Clock.currentTimeMillis
      pending.set(nameOf(nonce), answered)
      const startedNanos = yield* Clock.monotonicTimeNanos
      yield* write({ payload: seal({ kind: "request", atMillis, nonce }), address: address.success }).pipe(
        Effect.mapError(({ message }) => refuse("unreachable", message))
      )
      return Duration.nanos((yield* Deferred.await(answered)) - startedNanos)
    }).pipe(
      Effect.timeoutOrElse({
        duration: timeout,
        orElse: () => Effect.fail(refuse("timeout", "no echo before the deadline"))
      }),
      Effect.ensuring(Effect.sync(() => pending.delete(nameOf(nonce))))
    )
    return yield* unlessLate(echo, latenessMax, refuse)
  })

/** The IP address of a host that a socket of the family can send to; undefined when there is none. */
const lookupIp = (host: string, family: 4 | 6): Effect.Effect<string | undefined> => {
  if (isIP(host) === family) return Effect.succeed(host)
  if (isIP(host) === 4) return Effect.succeed(`::ffff:${host}`)
  return Effect.promise(async () => {
    const found = await addressesOf(host).catch(() => [])
    const fitting = found.find((one) => one.family === family)?.address
    return fitting ?? (family === 6 && found[0] !== undefined ? `::ffff:${found[0].address}` : undefined)
  })
}

type Seal = (packet: EchoPacket) => Uint8Array

const sealer = (secret: string): Seal => {
  // A key of its own, so that nothing sealed elsewhere with the same secret passes here.
  const key = new Uint8Array(hkdfSync("sha256", secret, "", "coterie udp echo 1", 32))
  return (packet) => {
    const body = encodeEcho(packet)
    return Buffer.concat([body, createHmac("sha256", key).update(body).digest().subarray(0, sealBytes)])
  }
}

/** The packet, or why it is dropped. Sealing what it says again must give the same bytes. */
const openPacket = (seal: Seal, payload: Uint8Array): EchoPacket | EchoDrop => {
  if (payload.length !== echoBytes + sealBytes) return "malformed"
  const packet = decodeEcho(payload.subarray(0, echoBytes))
  if (packet === undefined) return "malformed"
  return timingSafeEqual(seal(packet), payload) ? packet : "forged"
}

const nameOf = (nonce: Uint8Array): string => Buffer.from(nonce).toString("base64")
