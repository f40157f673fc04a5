/**
 * Lets a second election run over the agents' heartbeats and calls: under names of its own, and with metrics that
 * nobody reads.
 */
import { Heartbeats, PeerCalls } from "@coterie/membership"
import { Context, Effect, Layer, Metric } from "effect"

/** The services below, for what must not be taken for the agents' own. */
export const besideAgents: Layer.Layer<Heartbeats | PeerCalls, never, Heartbeats | PeerCalls> = Layer.effectContext(
  Effect.gen(function* () {
    const heartbeats = yield* Heartbeats
    const calls = yield* PeerCalls
    const metrics = new Map()
    const apart = Effect.provideService(Metric.MetricRegistry, metrics)
    return Context.make(Metric.MetricRegistry, metrics).pipe(
      Context.add(Heartbeats, {
        ...heartbeats,
        ride: (rider) =>
          heartbeats.ride({
            ...rider,
            name: nameOf(rider.name),
            request: (peer) => apart(rider.request(peer)),
            onTick: apart(rider.onTick),
            onBeat: (from, payload) => apart(rider.onBeat(from, payload)),
            onReply: (from, payload) => apart(rider.onReply(from, payload))
          })
      }),
      Context.add(PeerCalls, {
        ...calls,
        call: (peer, question) => calls.call(peer, { ...question, name: nameOf(question.name) }),
        answer: (name, handler) => calls.answer(nameOf(name), (from, payload) => apart(handler(from, payload)))
      })
    )
  })
)

const nameOf = (name: string): string => `demo.${name}`
