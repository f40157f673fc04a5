/**
 * Measures the round trips from this agent to others. `locality` measures only between replicas of one group, and a new
 * node has none.
 */
import { type CallFailed, Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { Duration, Effect, Schema } from "effect"

const pingCall = PeerCall.make({ name: "replicas.ping" })

const measureCall = PeerCall.make({
  name: "replicas.measure",
  request: Schema.Array(Schema.String),
  /** In ms, by node. A node that did not respond is left out. */
  reply: Schema.Record(Schema.String, Schema.Finite),
  timeout: "5 seconds",
  isSlow: true
})

/** Links that one request measures. */
export const linksPerRequest = 16

/** The fastest of these counts: a busy agent, or a connection that must be opened, only adds time. */
const samples = 3

export type MeasureAt = (
  node: string,
  peers: ReadonlyArray<string>
) => Effect.Effect<Readonly<Record<string, number>>, CallFailed>

/** Serves until the scope closes. Returns the function that has any node measure. */
export const serveRoundTrips = Effect.gen(function* () {
  const { self } = yield* Membership
  const calls = yield* PeerCalls
  const ping = (peer: string) =>
    pingCall
      .call(calls, peer)
      .pipe(Effect.timed, Effect.match({ onSuccess: ([time]) => Duration.toMillis(time), onFailure: () => Infinity }))
  const fastestTo = (peer: string) =>
    Effect.map(Effect.replicateEffect(ping(peer), samples), (times) => [peer, Math.min(...times)] as const)
  const measure = (peers: ReadonlyArray<string>) =>
    Effect.map(Effect.forEach(peers.slice(0, linksPerRequest), fastestTo, { concurrency: "unbounded" }), (times) =>
      Object.fromEntries(times.filter(([, millis]) => millis < Infinity))
    )
  yield* pingCall.serve(calls, () => Effect.void)
  yield* measureCall.serve(calls, measure)
  const measureAt: MeasureAt = (node, peers) => (node === self ? measure(peers) : measureCall.call(calls, node, peers))
  return measureAt
})
