/** One round of beats over SWIM, and the replies to other nodes' beats. */
import { Duration, Effect, FiberMap, Latch, Random, Schema, type Scope } from "effect"

import { PeerCall } from "../calls/PeerCall.ts"
import type { PeerCalls } from "../calls/PeerCalls.ts"
import type { NodeId } from "../Membership.ts"
import { reportDefect } from "../platform/keepRunning.ts"
import type { Swim } from "../swim/Swim.ts"
import { makeBeatFailures } from "./beatFailures.ts"
import { beatChance, metPerRound } from "./core/beatChance.ts"
import { swimBeat } from "./core/skippedBeats.ts"
import { PiggybackPayloads } from "./HeartbeatMessage.ts"
import { countRefused } from "./heartbeatMetrics.ts"
import { refusal } from "./messageCodec.ts"
import type { Payloads, Piggybacks } from "./piggybacks.ts"
import type { SentPayloads } from "./sentPayloads.ts"

/** A beat. The reply is null if the peer could not read it. */
const beatCall = PeerCall.make({ name: "beat", request: PiggybackPayloads, reply: Schema.NullOr(PiggybackPayloads) })

/** A beat times out before the next round begins, so that an unreachable peer still gets a beat in every round. */
const deadlineShare = 0.95

export interface SwimRoundParts {
  readonly self: NodeId
  readonly voters: () => ReadonlyArray<NodeId>
  readonly interval: Duration.Duration
  readonly swim: Swim["Service"]
  readonly calls: PeerCalls["Service"]
  readonly piggybacks: Piggybacks
  /** Beats that wait for their answers, at most one a peer. */
  readonly inFlight: FiberMap.FiberMap<NodeId>
  readonly sent: SentPayloads
}

/**
 * A round: sends a beat to each peer for which a piggyback has a payload, without waiting, and lets the piggybacks tick
 * before any reply counts.
 */
export const makeSwimRound = (parts: SwimRoundParts): Effect.Effect<void> => {
  const { calls, inFlight, interval, piggybacks, self, swim, sent, voters } = parts
  const failures = makeBeatFailures(voters)
  const timeout = Duration.times(interval, deadlineShare)

  const beat = Effect.fnUntraced(
    function* (peer: NodeId, payload: Payloads, ticked: Latch.Latch) {
      const reply = yield* beatCall.call(calls, peer, payload, { timeout })
      if (reply === null) return yield* Effect.fail({ kind: "unreadable", detail: "it could not read the heartbeat" })
      yield* ticked.await
      yield* piggybacks.onReply(peer, reply, payload)
      sent.note(peer, payload)
      yield* failures.answered(peer)
    },
    (beating, peer) =>
      beating.pipe(
        Effect.catch((error) => failures.failed(peer, error)),
        Effect.catchCause((cause) => reportDefect("heartbeat", cause))
      )
  )

  return Effect.gen(function* () {
    const ticked = Latch.makeUnsafe()
    const configured = voters()
    const fromVoter = configured.includes(self)
    const guests = (yield* swim.size) - configured.length
    for (const peer of yield* targets(parts)) {
      const chance = beatChance({ fromVoter, toVoter: configured.includes(peer), guests })
      const drawn = yield* Random.next
      if (drawn >= chance.news) continue
      if (FiberMap.hasUnsafe(inFlight, peer)) {
        yield* failures.failed(peer, { kind: "overlap", detail: "the previous heartbeat has not finished" })
        continue
      }
      const payloads = swimBeat(yield* piggybacks.request(peer), sent.to(peer), {
        drawn,
        repeats: chance.repeats
      })
      if (payloads !== undefined) yield* FiberMap.run(inFlight, peer, beat(peer, payloads, ticked))
    }
    yield* piggybacks.onTick
    yield* ticked.open
  })
}

/** The other voters, and some random members. Empty while this node is not a member. */
const targets = Effect.fnUntraced(function* ({ self, swim, voters }: SwimRoundParts) {
  const { phase } = yield* swim.health
  if (phase !== "member") return []
  const met = yield* swim.sample(metPerRound, new Set(voters()))
  return [...voters().filter((id) => id !== self), ...met]
})

/** Answers the beats of others with what the piggybacks say, until the scope closes. */
export const answerBeats = (
  calls: PeerCalls["Service"],
  piggybacks: Piggybacks
): Effect.Effect<void, never, Scope.Scope> =>
  beatCall.serve(
    calls,
    (payloads, from) => piggybacks.onBeat(from, payloads),
    ({ message }) => Effect.as(countRefused(refusal("malformed", message)), null)
  )
