/**
 * Membership from regular request/response heartbeats between a fixed list of peers.
 *
 * Use it for known nodes, and for networks that drop UDP. Voters send heartbeats to each other, as do all members of a
 * short list. The rules are in `heartbeat/core/heartbeat.ts` and `heartbeat/core/heartbeatRing.ts`; the files in
 * `heartbeat/` add time, a transport and subscribers.
 */
import { Context, Duration, Effect, FiberSet, Layer } from "effect"

import { PeerCalls } from "./calls/PeerCalls.ts"
import { withStreams } from "./calls/peerStreams.ts"
import { makeCall, makeGoodbyes, makeJoin } from "./heartbeat/heartbeatContact.ts"
import { makeExchange } from "./heartbeat/heartbeatExchange.ts"
import { makeInbound } from "./heartbeat/heartbeatInbound.ts"
import { heartbeatLoop } from "./heartbeat/heartbeatMetrics.ts"
import { makeHeartbeatNode } from "./heartbeat/heartbeatNode.ts"
import { HeartbeatOptions, type HeartbeatOptionsInput, HeartbeatOptionsInvalid } from "./heartbeat/HeartbeatOptions.ts"
import { makeRound } from "./heartbeat/heartbeatRound.ts"
import { Heartbeats } from "./heartbeat/Heartbeats.ts"
import { HeartbeatTransport } from "./heartbeat/HeartbeatTransport.ts"
import { makePiggybacks } from "./heartbeat/piggybacks.ts"
import { makeSentPayloads } from "./heartbeat/sentPayloads.ts"
import { withPeers } from "./heartbeat/withPeers.ts"
import { makeSetMetadata } from "./members/setMetadata.ts"
import { Membership } from "./Membership.ts"
import { keepRunning } from "./platform/keepRunning.ts"
import { checked } from "./platform/options.ts"

const build = Effect.fnUntraced(function* (input: HeartbeatOptionsInput) {
  const options = yield* checked(HeartbeatOptions, HeartbeatOptionsInvalid, input)
  const transport = yield* HeartbeatTransport
  const node = yield* makeHeartbeatNode(options)
  const voters = () => node.voters ?? node.configured
  const piggybacks = makePiggybacks((peer) => voters().includes(options.self) && voters().includes(peer))
  const inbound = makeInbound(node, piggybacks)
  const exchange = makeExchange(node, piggybacks, transport)
  const inFlight = yield* FiberSet.make()
  const sent = yield* makeSentPayloads(piggybacks, node.changes)
  const round = makeRound({ node, piggybacks, exchange, inFlight, sent })
  const join = makeJoin(exchange)

  yield* transport.serve(inbound.handle)
  yield* node.untilDueMillis.pipe(
    Effect.flatMap((millis) => Effect.sleep(Math.max(0, Math.ceil(millis)))),
    Effect.andThen(heartbeatLoop.iteration(round)),
    Effect.forever,
    keepRunning("heartbeat", heartbeatLoop),
    heartbeatLoop.whileRunning,
    Effect.forkScoped
  )

  const membership = Membership.of({
    self: options.self,
    members: node.members,
    changes: node.changes,
    join: (addresses) => Effect.andThen(node.enter("alive", "joined again"), join(addresses)),
    leave: Effect.andThen(node.enter("left", "left on purpose"), makeGoodbyes(node, exchange)),
    setMetadata: makeSetMetadata(node.publishMetadata)
  })
  const calls = PeerCalls.of({
    cluster: options.cluster,
    addressOf: (peer) => Effect.sync(() => node.addressOf(peer)),
    call: makeCall(node, exchange),
    answer: inbound.answer,
    answerByDefault: inbound.answerByDefault
  })
  const heartbeats = Heartbeats.of({
    self: options.self,
    get configured() {
      return voters().toSorted()
    },
    relist: (list) => {
      const peers = list.peers.flatMap(({ address, id }) => (id === options.self ? [] : [{ id, address }]))
      return Effect.asVoid(node.apply({ _tag: "Relisted", peers, voters: list.voters }))
    },
    intervalMillis: Duration.toMillis(options.interval),
    deadAfterMillis: Duration.toMillis(options.deadAfter),
    beatNow: node.apply({ _tag: "News" }).pipe(Effect.andThen(round), Effect.andThen(FiberSet.awaitEmpty(inFlight))),
    ride: piggybacks.ride
  })
  return Context.make(Membership, membership).pipe(
    Context.add(Heartbeats, withPeers(heartbeats, { membership, calls })),
    Context.add(PeerCalls, withStreams(calls, transport.streams))
  )
})

/** Provides `Membership` for a fixed list of peers, which send each other regular heartbeats. */
export const HeartbeatMembership = {
  /**
   * Sends the first heartbeats one interval after the layer is built. It stops with its scope, without telling the
   * peers: call `Membership.leave` first to be seen as `left`. Fails with `HeartbeatOptionsInvalid` before anything
   * starts.
   */
  layer: (
    options: HeartbeatOptionsInput
  ): Layer.Layer<Membership | Heartbeats | PeerCalls, HeartbeatOptionsInvalid, HeartbeatTransport> =>
    Layer.effectContext(build(options))
} as const
