/**
 * A new process joins the coordinator only once it has seen a renewal in its own store, which could take a third of the
 * lease. So it _knocks_: it sends an empty packet, at which the coordinator renews early.
 *
 * A knock is not authenticated, and needs no response. All that a stranger can gain is a renewal at each poll.
 */
import type { Election } from "@coterie/election"
import type { SwimTransport } from "@coterie/membership"
import { Duration, Effect, PubSub, Stream } from "effect"

export const knock = (transport: SwimTransport["Service"], address: string): void =>
  transport.send(address, new Uint8Array())

/** Takes the knocks out of what the transport receives. Knocks that wait for a reader count as one. */
export const hearKnocks = Effect.fnUntraced(function* (transport: SwimTransport["Service"]) {
  const heard = yield* PubSub.dropping<void>(1)
  const serve: SwimTransport["Service"]["serve"] = (handler) =>
    transport.serve({
      ...handler,
      onPacket: (packet, from) =>
        packet.length === 0 ? PubSub.publishUnsafe(heard, undefined) : handler.onPacket(packet, from)
    })
  return { transport: { ...transport, serve }, knocks: Stream.fromPubSub(heard) }
})

/** Renews at each knock, but no more often than the others poll the store. */
export const answerKnocks = (
  knocks: Stream.Stream<void>,
  { renewNow = Effect.void }: Election["Service"],
  lease: Duration.Duration
): Effect.Effect<void> =>
  Stream.runForEach(knocks, () => Effect.andThen(renewNow, Effect.sleep(Math.min(1000, Duration.toMillis(lease) / 20))))
