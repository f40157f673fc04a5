/**
 * One round of beats. The order of its steps matters to elections: beats go out, piggybacks tick, and only then replies
 * count.
 */
import { Cause, Effect, FiberSet, Latch } from "effect"

import type { NodeId } from "../Membership.ts"
import { reportDefect } from "../platform/keepRunning.ts"
import { makeBeatFailures } from "./beatFailures.ts"
import type { HeartbeatEffect } from "./core/heartbeat.ts"
import { hasNews } from "./core/skippedBeats.ts"
import type { Exchange, ExchangeFailure } from "./heartbeatExchange.ts"
import { heartbeatLoop, recordMembers } from "./heartbeatMetrics.ts"
import type { HeartbeatNode } from "./heartbeatNode.ts"
import type { Payloads, Piggybacks } from "./piggybacks.ts"
import type { SentPayloads } from "./sentPayloads.ts"

export interface RoundParts {
  readonly node: HeartbeatNode
  readonly piggybacks: Piggybacks
  readonly exchange: Exchange
  /** Beats that are waiting for a reply, each for at most one interval. */
  readonly inFlight: FiberSet.FiberSet
  readonly sent: SentPayloads
}

/**
 * A round: updates the peers' liveness, sends a beat to every watched peer without waiting, and lets the piggybacks
 * tick before any reply counts. An unwatched peer gets a beat only when a piggyback needs one.
 */
export const makeRound = ({ exchange, inFlight, node, piggybacks, sent }: RoundParts): Effect.Effect<void> => {
  const failures = makeBeatFailures(() => node.configured)

  const beat = (peer: NodeId, address: string, payloads: Payloads, ticked: Latch.Latch) =>
    Effect.gen(function* () {
      const reply = yield* attempt(() => exchange.beat(address, payloads, peer))
      yield* ticked.await
      if (reply._tag === "Success") {
        yield* exchange.accept(reply.success)
        if (node.hasRing) sent.note(peer, payloads)
        return yield* failures.answered(peer)
      }
      yield* node.apply({ _tag: "Unanswered", peer, address })
      return yield* Effect.fail(reply.failure)
    }).pipe(Effect.catch((failure) => failures.failed(peer, failure)))

  const beatWatched = Effect.fnUntraced(function* (effects: ReadonlyArray<HeartbeatEffect>, ticked: Latch.Latch) {
    for (const effect of effects) {
      if (effect._tag === "NoAddress") yield* failures.failed(effect.peer, noAddress)
      if (effect._tag !== "Send") continue
      const { address, peer } = effect
      yield* FiberSet.run(
        inFlight,
        Effect.flatMap(piggybacks.request(peer), (payloads) => beat(peer, address, payloads, ticked))
      )
    }
  })

  /** Sends the peer a beat if a piggyback needs one, and returns whether it did. */
  const offerBeat = Effect.fnUntraced(function* (peer: NodeId, ticked: Latch.Latch) {
    const address = node.addressOf(peer)
    if (address === undefined) return false
    const payloads = yield* piggybacks.request(peer)
    if (!piggybacks.needsEveryRound(peer) && !hasNews(payloads, sent.to(peer))) return false
    yield* FiberSet.run(inFlight, beat(peer, address, payloads, ticked))
    return true
  })
  const offerToOthers = makeNewsSearch()

  const beatForPiggybacks = Effect.fnUntraced(function* (ticked: Latch.Latch) {
    const unwatched = [...node.unwatched()]
    const { voters = [] } = node
    for (const peer of unwatched) if (voters.includes(peer)) yield* offerBeat(peer, ticked)
    const others = unwatched.filter((peer) => !voters.includes(peer))
    yield* offerToOthers(others, (peer) => offerBeat(peer, ticked))
  })

  return Effect.gen(function* () {
    const effects = yield* node.apply({ _tag: "Tick" })
    const ticked = yield* Latch.make()
    if (!node.hasLeft()) yield* Effect.andThen(beatWatched(effects, ticked), beatForPiggybacks(ticked))
    yield* piggybacks.onTick
    yield* ticked.open
    yield* recordMembers(node.states())
  })
}

/** How many peers a round tries while there is no news. */
const sampleSize = 4

/**
 * Finds the peers for which piggybacks have news, without asking about every peer in every round. `offer` sends a peer
 * its news, and says whether there was any. Most news is for all peers, so the search tries a few in turn. It tries all
 * peers once it finds news, and again in the next round.
 *
 * With 50 peers and three piggybacks at rest, a round on a network in memory takes 0.65 ms of processor time, and 1.19
 * ms without this search.
 */
const makeNewsSearch = () => {
  let first = 0
  let hadNews = false
  return Effect.fnUntraced(function* (peers: ReadonlyArray<NodeId>, offer: (peer: NodeId) => Effect.Effect<boolean>) {
    first = (first + sampleSize) % Math.max(1, peers.length)
    let hasNews = false
    for (const [tried, peer] of [...peers.slice(first), ...peers.slice(0, first)].entries()) {
      if (tried >= sampleSize && !hasNews && !hadNews) break
      if (yield* offer(peer)) hasNews = true
    }
    hadNews = hasNews
  })
}

const noAddress: ExchangeFailure = {
  kind: "no_address",
  detail: "no address is configured, and none was learned yet"
}

/** A transport that throws has not reached the peer. */
const attempt = <A>(send: () => Effect.Effect<A, ExchangeFailure>) =>
  Effect.suspend(send).pipe(
    Effect.catchDefect((defect) =>
      Effect.andThen(
        reportDefect("heartbeat", Cause.die(defect), heartbeatLoop),
        Effect.fail<ExchangeFailure>({ kind: "unreachable", detail: String(defect) })
      )
    ),
    Effect.result
  )
