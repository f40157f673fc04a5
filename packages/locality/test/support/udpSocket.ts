import { createSocket } from "node:dgram"

import { freePorts } from "@coterie/tools-engines"
import { Effect, Layer } from "effect"
import { DatagramSocket } from "effect/socket"

/** A UDP socket on loopback. */
export const udpSocket = (port: number): Layer.Layer<DatagramSocket.DatagramSocket> =>
  Layer.effect(
    DatagramSocket.DatagramSocket,
    DatagramSocket.makeFromBackingSocket(({ onPacket }) =>
      Effect.callback((resume) => {
        const socket = createSocket("udp4")
        socket.on("message", (payload, { address, port: from }) => onPacket(payload, address, from))
        socket.on("error", (cause) =>
          resume(
            Effect.fail(
              new DatagramSocket.DatagramSocketError({
                reason: new DatagramSocket.DatagramSocketOpenError({ kind: "Unknown", cause })
              })
            )
          )
        )
        socket.bind(port, "127.0.0.1", () => {
          const { address, port: bound } = socket.address()
          resume(
            Effect.succeed({
              address: { host: address, port: bound },
              send: (payload, destination, done) =>
                socket.send(payload, destination?.port, destination?.host, () => done()),
              sendMany: (_payloads, _destinations, done) => done(),
              joinMulticast: () => Effect.succeed(() => Effect.void),
              close: () => void socket.close()
            })
          )
        })
      })
    )
  )

/** A port of loopback that no other test is given, and that the kernel gives to no client. */
export const freeUdpPort = Effect.promise(async () => (await freePorts(1))[0] ?? 0)
