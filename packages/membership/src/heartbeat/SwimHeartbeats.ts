/**
 * `Heartbeats` on top of SWIM. The piggybacked payloads travel over `PeerCalls`, in packets if they fit.
 *
 * SWIM decides who is alive, so these heartbeats only carry payloads. In every round the voters send heartbeats to each
 * other, for elections. Every node also sends them to two random members, which spreads documents to the whole cluster
 * in a few rounds, whatever its size.
 */
import { Duration, Effect, FiberMap, Layer, Schema } from "effect"

import { PeerCalls } from "../calls/PeerCalls.ts"
import { votersMax } from "../members/core/clusterLimits.ts"
import { Membership, NodeId } from "../Membership.ts"
import { keepRunning } from "../platform/keepRunning.ts"
import { checked } from "../platform/options.ts"
import { Swim } from "../swim/Swim.ts"
import { heartbeatLoop } from "./heartbeatMetrics.ts"
import { beatTiming, listedTwice, timingProblem } from "./HeartbeatOptions.ts"
import { Heartbeats } from "./Heartbeats.ts"
import { makePiggybacks } from "./piggybacks.ts"
import { makeSentPayloads } from "./sentPayloads.ts"
import { answerBeats, makeSwimRound } from "./swimRound.ts"
import { withPeers } from "./withPeers.ts"

/**
 * Options of `SwimHeartbeats`. Give all members the same options. `deadAfter` affects only elections, because SWIM
 * decides who is alive.
 */
export const SwimHeartbeatsOptions = Schema.Struct({
  /** The 1 to 9 members that take part in elections. Any other member only follows them, and never leads. */
  voters: Schema.Array(NodeId).check(Schema.isMinLength(1), Schema.isMaxLength(votersMax)),
  ...beatTiming
}).check(
  Schema.makeFilter(timingProblem),
  Schema.makeFilter(({ voters }) => {
    const twice = listedTwice(voters)
    return twice === undefined
      ? undefined
      : { path: ["voters"], issue: `voters: voter ${twice} is listed twice; each id belongs to one node` }
  })
)
/** Options of `SwimHeartbeats` after defaults. */
export type SwimHeartbeatsOptions = typeof SwimHeartbeatsOptions.Type
/** Options of `SwimHeartbeats` as written by the caller. */
export type SwimHeartbeatsOptionsInput = (typeof SwimHeartbeatsOptions)["~type.make.in"]

/** The options of `SwimHeartbeats` are invalid; nothing was started. */
export class SwimHeartbeatsInvalid extends Schema.TaggedError<SwimHeartbeatsInvalid>()("SwimHeartbeatsInvalid", {
  detail: Schema.String
}) {
  override get message(): string {
    return `options of SWIM heartbeats refused: ${this.detail}`
  }
}

const build = Effect.fnUntraced(function* (input: SwimHeartbeatsOptionsInput) {
  const { deadAfter, interval, voters } = yield* checked(SwimHeartbeatsOptions, SwimHeartbeatsInvalid, input)
  const membership = yield* Membership
  const { changes, self } = membership
  const calls = yield* PeerCalls
  let configured = voters.toSorted()
  // A node without a vote takes no part in elections, whoever beats it.
  const piggybacks = makePiggybacks((peer) => configured.includes(self) && configured.includes(peer))
  const inFlight = yield* FiberMap.make<NodeId>()
  const sent = yield* makeSentPayloads(piggybacks, changes)
  const round = makeSwimRound({
    self,
    voters: () => configured,
    interval,
    swim: yield* Swim,
    calls,
    piggybacks,
    inFlight,
    sent
  })

  const answered = Effect.ignore(FiberMap.awaitEmpty(inFlight))

  yield* answerBeats(calls, piggybacks)
  // A fixed schedule would have two rounds follow each other after a late timer.
  yield* Effect.sleep(interval).pipe(
    Effect.andThen(heartbeatLoop.iteration(round)),
    Effect.forever({ disableYield: true }),
    keepRunning("heartbeat", heartbeatLoop),
    heartbeatLoop.whileRunning,
    Effect.forkScoped
  )
  const heartbeats = Heartbeats.of({
    self,
    get configured() {
      return configured
    },
    relist: (list) => Effect.sync(() => void (configured = list.voters?.toSorted() ?? configured)),
    intervalMillis: Duration.toMillis(interval),
    deadAfterMillis: Duration.toMillis(deadAfter),
    // Whoever has not answered the last beat yet would be left out.
    beatNow: answered.pipe(Effect.andThen(round), Effect.andThen(answered)),
    ride: piggybacks.ride
  })
  return withPeers(heartbeats, { membership, calls })
})

/** Provides `Heartbeats` for a cluster that runs SWIM. */
export const SwimHeartbeats = {
  /**
   * Sends the first heartbeats one interval after the layer is built. It stops with its scope, or when this node
   * leaves. On a non-voting node, `configured` still lists the voters: documents and round trips are exchanged as
   * usual, and an election asks the voters who leads.
   */
  layer: (
    options: SwimHeartbeatsOptionsInput
  ): Layer.Layer<Heartbeats, SwimHeartbeatsInvalid, Membership | Swim | PeerCalls> =>
    Layer.effect(Heartbeats, build(options))
} as const
