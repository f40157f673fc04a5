/**
 * Lets the memberships of several clusters share one transport, and so one port. Each gets what names its cluster.
 *
 * What names none of them goes to the first, which refuses it as it would on a port of its own.
 */
import { Clock, Effect, type Scope } from "effect"

import type { HeartbeatHandler, HeartbeatTransport } from "../heartbeat/HeartbeatTransport.ts"
import { refusal } from "../heartbeat/messageCodec.ts"
import { makeAlarm } from "../platform/alarm.ts"
import { peekLabelHash } from "../swim/core/wire/frameHeader.ts"
import { hashLabel } from "../swim/seal/frameTrust.ts"
import type { SwimStream, SwimStreamHandler, SwimTransport, SwimTransportHandler } from "../swim/SwimTransport.ts"

/** How long a stream may take to name its cluster, in ms. */
const unnamedMillis = 2000

/** Serves the transport until the scope closes, and returns the transport of each cluster by its name. */
export const splitSwimTransport = Effect.fnUntraced(function* (transport: SwimTransport["Service"]) {
  const clock = yield* Clock.Clock
  const { all, find, serve } = makeHandlers<number | undefined, SwimTransportHandler>()
  yield* transport.serve({
    onPacket: (packet, from) => find(peekLabelHash(packet))?.onPacket(packet, from),
    onUnreachable: (address) => {
      for (const handler of all.values()) handler.onUnreachable(address)
    },
    onStream: (stream, from) => {
      const only = all.size === 1 ? find(undefined) : undefined
      return only?.onStream(stream, from) ?? untilNamed(clock, stream, (hash) => find(hash)?.onStream(stream, from))
    }
  })
  return (cluster: string): SwimTransport["Service"] => ({ ...transport, serve: serve(hashLabel(cluster)) })
})

/** Lets several clusters share one heartbeat transport, as `splitSwimTransport` does for SWIM. */
export const splitHeartbeatTransport = Effect.fnUntraced(function* (transport: HeartbeatTransport["Service"]) {
  const { find, serve } = makeHandlers<string, HeartbeatHandler>()
  yield* transport.serve(
    (request) =>
      find(request.cluster)?.(request) ??
      Effect.succeed(refusal("not_serving", "this node has not started its membership yet"))
  )
  return (cluster: string): HeartbeatTransport["Service"] => ({ ...transport, serve: serve(cluster) })
})

const makeHandlers = <Cluster, Handler>() => {
  const all = new Map<Cluster, Handler>()
  return {
    all,
    find: (cluster: Cluster): Handler | undefined => all.get(cluster) ?? all.values().next().value,
    serve:
      (cluster: Cluster) =>
      (handler: Handler): Effect.Effect<void, never, Scope.Scope> =>
        Effect.acquireRelease(
          Effect.suspend(() =>
            all.has(cluster)
              ? Effect.die("this transport is served already")
              : Effect.sync(() => void all.set(cluster, handler))
          ),
          () => Effect.sync(() => all.delete(cluster))
        )
  }
}

/** Holds the first bytes of a stream back until they name its cluster. */
const untilNamed = (
  clock: Clock.Clock,
  stream: SwimStream,
  open: (labelHash: number) => SwimStreamHandler | undefined
): SwimStreamHandler => {
  const limit = makeAlarm(clock, () => stream.destroy())
  limit.setIn(unnamedMillis)
  let head: Uint8Array = new Uint8Array()
  let handler: SwimStreamHandler | undefined
  return {
    onBytes: (bytes) => {
      if (handler !== undefined) return handler.onBytes(bytes)
      head = Buffer.concat([head, bytes])
      const labelHash = peekLabelHash(head)
      if (labelHash === undefined) return
      limit.clear()
      handler = open(labelHash)
      if (handler === undefined) stream.destroy()
      else handler.onBytes(head)
    },
    onClosed: (detail) => {
      limit.clear()
      handler?.onClosed(detail)
    }
  }
}
