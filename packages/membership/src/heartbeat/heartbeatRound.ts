/** One round of beats, in the order that rules Q5 and Q6 of the election specification need. */
import { Effect, FiberSet, Latch } from "effect"

import type { HeartbeatEffect } from "../core/heartbeat.ts"
import type { NodeId } from "../Membership.ts"
import { makeBeatFailures } from "./beatFailures.ts"
import type { Exchange, Useless } from "./heartbeatExchange.ts"
import { recordMembers } from "./heartbeatMetrics.ts"
import type { HeartbeatNode } from "./heartbeatNode.ts"
import { makeNewsSearch } from "./newsSearch.ts"
import type { Payloads, Riders } from "./piggybacks.ts"
import type { ToldPayloads } from "./sentPayloads.ts"

/** What a round is made of. */
export interface RoundParts {
  readonly node: HeartbeatNode
  readonly riders: Riders
  readonly exchange: Exchange
  /** Beats that wait for their answers, each for one interval at most. */
  readonly inFlight: FiberSet.FiberSet
  readonly told: ToldPayloads
}

/**
 * A round: judges, sends one beat to every watched peer without waiting, and lets the riders tick before any answer counts. Another peer gets a
 * beat only when a rider needs it.
 */
export const makeRound = ({ exchange, inFlight, node, riders, told }: RoundParts): Effect.Effect<void> => {
  const failures = makeBeatFailures(node.configured)

  const beat = (peer: NodeId, address: string, payloads: Payloads, ticked: Latch.Latch) =>
    Effect.gen(function* () {
      const reply = yield* Effect.result(exchange.beat(address, payloads, peer))
      yield* ticked.await
      if (reply._tag === "Success") {
        yield* exchange.accept(reply.success)
        if (node.hasRing) told.note(peer, payloads)
        return yield* failures.answered(peer)
      }
      yield* node.apply({ _tag: "Unanswered", peer, address })
      return yield* Effect.fail(reply.failure)
    }).pipe(Effect.catch((useless) => failures.failed(peer, useless)))

  const beatWatched = Effect.fnUntraced(function* (
    effects: ReadonlyArray<HeartbeatEffect>,
    ticked: Latch.Latch
  ) {
    for (const effect of effects) {
      if (effect._tag === "NoAddress") yield* failures.failed(effect.peer, noAddress)
      if (effect._tag !== "Send") continue
      const { address, peer } = effect
      yield* FiberSet.run(
        inFlight,
        Effect.flatMap(riders.request(peer), (payloads) => beat(peer, address, payloads, ticked))
      )
    }
  })

  /** Beats the peer if a rider needs that, and says whether it did. */
  const offerBeat = Effect.fnUntraced(function* (peer: NodeId, ticked: Latch.Latch) {
    const address = node.addressOf(peer)
    if (address === undefined) return false
    const payloads = yield* riders.request(peer)
    if (!riders.needsEveryRound(peer) && Object.keys(told.withoutRepeats(peer, payloads)).length === 0)
      return false
    yield* FiberSet.run(inFlight, beat(peer, address, payloads, ticked))
    return true
  })
  const offerToOthers = makeNewsSearch()

  const beatForRiders = Effect.fnUntraced(function* (ticked: Latch.Latch) {
    const unwatched = [...node.unwatched()]
    const { voters = [] } = node.options
    for (const peer of unwatched) if (voters.includes(peer)) yield* offerBeat(peer, ticked)
    const others = unwatched.filter((peer) => !voters.includes(peer))
    yield* offerToOthers(others, (peer) => offerBeat(peer, ticked))
  })

  return Effect.gen(function* () {
    const effects = yield* node.apply({ _tag: "Tick" })
    const ticked = yield* Latch.make()
    if (!node.hasLeft()) yield* Effect.andThen(beatWatched(effects, ticked), beatForRiders(ticked))
    yield* riders.onTick
    yield* ticked.open
    yield* recordMembers(node.states())
  })
}

const noAddress: Useless = {
  kind: "no_address",
  detail: "no address is configured, and none was learned yet"
}
