/** One round of beats over SWIM, and the answers to those of others. */
import { Duration, Effect, FiberMap, Latch, Random, Schema, type Scope } from "effect"

import { makeBeatFailures } from "./beatFailures.ts"
import { RiderPayloads } from "./HeartbeatMessage.ts"
import { countRefused } from "./heartbeatMetrics.ts"
import type { Payloads, Riders } from "./heartbeatRiders.ts"
import type { NodeId } from "./Membership.ts"
import { refusal } from "./messageCodec.ts"
import type { PeerCalls } from "./PeerCalls.ts"
import type { Swim } from "./Swim.ts"

/** Name of the call that is a beat. */
const beatCall = "beat"

/** Members that are met at random in a round, beside the voters. */
const metPerRound = 2

/** Beats of other members than voters that a voter should get in a round; with more members they take turns by chance. */
const guestsMax = 64

/** Beats without news that a voter should get in a round from nodes without a vote. */
const repeatsMax = 2

/** A beat ends before the next round begins, so that a peer that is silent misses none. */
const deadlineShare = 0.95

/** What a round is made of. */
export interface SwimRoundParts {
  readonly self: NodeId
  readonly configured: ReadonlyArray<NodeId>
  readonly interval: Duration.Duration
  readonly swim: Swim["Service"]
  readonly calls: PeerCalls["Service"]
  readonly riders: Riders
  /** Beats that wait for their answers, at most one a peer. */
  readonly inFlight: FiberMap.FiberMap<NodeId>
  /** On a node without a vote: the JSON of the last beat that each voter answered. */
  readonly told: Map<NodeId, string>
}

/** A round: beats whom some rider has something to say to, without waiting, and lets the riders tick before any answer counts. */
export const makeSwimRound = (parts: SwimRoundParts): Effect.Effect<void> => {
  const { calls, configured, inFlight, interval, riders, self, swim, told } = parts
  const failures = makeBeatFailures(configured)
  const timeout = Duration.times(interval, deadlineShare)
  const isGuestOf = (peer: NodeId) => configured.includes(peer) && !configured.includes(self)

  /** A random place among the nodes without a vote; the first ones have their turn with a voter. */
  const drawPlace = Effect.zipWith(
    Random.next,
    swim.size,
    (drawn, size) => drawn * (size - configured.length)
  )

  const beat = (peer: NodeId, payload: Payloads, ticked: Latch.Latch) =>
    calls.call(peer, { name: beatCall, payload, timeout }).pipe(
      Effect.flatMap(decodePayloads),
      Effect.flatMap((reply) => Effect.andThen(ticked.await, riders.onReply(peer, reply))),
      Effect.tap(() => Effect.sync(() => isGuestOf(peer) && told.set(peer, JSON.stringify(payload)))),
      Effect.andThen(failures.answered(peer)),
      Effect.catchTags({
        CallFailed: (failure) => failures.failed(peer, failure),
        SchemaError: ({ message }) => failures.failed(peer, { kind: "unreadable", detail: message })
      })
    )

  return Effect.gen(function* () {
    const ticked = yield* Latch.make()
    for (const peer of yield* targets(parts)) {
      const place = isGuestOf(peer) ? yield* drawPlace : 0
      if (place >= guestsMax) continue
      if (yield* FiberMap.has(inFlight, peer)) {
        yield* failures.failed(peer, { kind: "overlap", detail: "the beat before this one has not ended" })
        continue
      }
      const payloads = yield* riders.request(peer)
      if (Object.keys(payloads).length === 0) continue
      const maySkip = place >= repeatsMax && riders.maySkipRepeats(payloads)
      if (maySkip && told.get(peer) === JSON.stringify(payloads)) continue
      yield* FiberMap.run(inFlight, peer, beat(peer, payloads, ticked))
    }
    yield* riders.onTick
    yield* ticked.open
  })
}

/** The other voters, and some members at random; nobody for a node that is no member. */
const targets = Effect.fnUntraced(function* ({ configured, self, swim }: SwimRoundParts) {
  const { phase } = yield* swim.health
  if (phase !== "member") return []
  const voters = configured.filter((id) => id !== self)
  const met = yield* swim.sample(metPerRound, new Set(configured))
  return [...voters, ...met]
})

/** Answers the beats of others with what the riders say, until the scope closes. */
export const answerBeats = (
  calls: PeerCalls["Service"],
  riders: Riders
): Effect.Effect<void, never, Scope.Scope> =>
  calls.answer(beatCall, (from, payload) =>
    decodePayloads(payload).pipe(
      Effect.flatMap((payloads) => riders.onBeat(from, payloads)),
      Effect.catch(({ message }) => Effect.as(countRefused(refusal("malformed", message)), null))
    )
  )

const decodePayloads = Schema.decodeUnknownEffect(RiderPayloads)
