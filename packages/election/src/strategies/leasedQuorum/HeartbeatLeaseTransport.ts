/**
 * Carries lease messages over heartbeats. Renewals and their responses are piggybacked on the regular heartbeats. A bid
 * or a release is sent immediately, as a separate call.
 */
import { Heartbeats, NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { closingTimeout } from "@coterie/membership/closingTimeout"
import { Effect, FiberSet, Layer, Option, Schema } from "effect"

import { ElectionConfig, piggybackConfig } from "../../leadership/configPiggyback.ts"
import type { LeaseMessage } from "./core/leaseMessages.ts"
import { countDropped } from "./leaseMetrics.ts"
import { makeLeaseOutbox } from "./leaseOutbox.ts"
import { type LeaseHandlers, LeaseTransport } from "./LeaseTransport.ts"

/** A peer that invents epochs must not push our own past what a number can count. */
const epochMax = 2 ** 52
const epoch = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: epochMax }))
const millis = Schema.Finite
/** Name of a process; older releases name none. */
const run = Schema.optionalKey(Schema.String.check(Schema.isPattern(/^[0-9a-z]{0,32}$/)))
const kind = Schema.Literals(["bid", "renew", "query"])
const GrantReport = Schema.Struct({
  holder: NodeId,
  epoch,
  remainingMillis: millis.check(Schema.isGreaterThanOrEqualTo(0)),
  established: Schema.Boolean
})
const claiming = {
  settings: Schema.optionalKey(
    Schema.Struct({
      voters: Schema.Array(NodeId),
      leaseMillis: millis.check(Schema.isGreaterThanOrEqualTo(0)),
      listVersion: Schema.Int
    })
  ),
  claim: Schema.optionalKey(GrantReport)
}
const refusals = ["booting", "held", "stale", "reserved", "deferred", "closed", "config"] as const
const Messages = Schema.Array(
  Schema.Union([
    Schema.TaggedStruct("Request", {
      kind,
      epoch,
      sentAtMillis: millis,
      config: ElectionConfig,
      run,
      yields: Schema.optionalKey(Schema.Boolean),
      ...claiming
    }),
    Schema.TaggedStruct("Answer", {
      kind,
      epoch,
      sentAtMillis: millis,
      verdict: Schema.NullOr(Schema.Literals(["granted", ...refusals])),
      promised: epoch,
      grant: Schema.NullOr(GrantReport),
      seesQuorum: Schema.Boolean,
      willing: Schema.Boolean,
      run,
      yields: Schema.optionalKey(Schema.Boolean),
      asker: run,
      ...claiming,
      waitsFor: Schema.optionalKey(NodeId),
      rival: run,
      rivalMillis: Schema.optionalKey(millis.check(Schema.isGreaterThanOrEqualTo(0)))
    }),
    Schema.TaggedStruct("Release", { epoch, reserveFor: Schema.NullOr(NodeId), run })
  ])
).check(Schema.isMaxLength(8))
const decodeMessages = Schema.decodeUnknownOption(Messages)

/** Name of the rider and of the call. */
const channel = "lease"
/** Carries the same JSON as the rider, so both are decoded in one place, by `deliver`. */
const leaseCall = PeerCall.make({ name: channel, request: Schema.Json, reply: Schema.Json })

/** How long messages in progress may hold up the end of a node, in ms, if a round is shorter. */
const closingMillis = 1000

/**
 * A beat and its reply are given up after one round. That costs a renewal little, but a bid or a release would leave
 * votes lent in vain.
 */
const needsOwnCall = (message: LeaseMessage): boolean =>
  message._tag === "Release" || (message._tag === "Request" && message.kind === "bid")

/** Carries lease messages on the heartbeats of `HeartbeatMembership`. */
export const HeartbeatLeaseTransport = {
  /** Uses the configured members, and one round per heartbeat. */
  layer: Layer.effect(
    LeaseTransport,
    Effect.suspend(() => make())
  )
}

const make = Effect.fnUntraced(function* () {
  const heartbeats = yield* Heartbeats
  const exchange = yield* makeExchange(heartbeats)
  let begun = false

  /**
   * The first beat of a round begins it; the renewals and queries that the election sends then wait for the beats that
   * follow at once.
   */
  const beginRound = Effect.suspend(() => {
    if (begun) return Effect.void
    begun = true
    return exchange.hold(exchange.handlers?.onRound ?? Effect.void)
  })
  /** The beats are on their way: what none of them took along goes out by itself. */
  const endRound = Effect.suspend(() => {
    begun = false
    return exchange.flush
  })

  yield* heartbeats.ride({
    name: channel,
    // A node that lists this one must learn of its leader, even if this one does not list that node.
    audience: "everybody",
    // A round without a message for a peer needs no beat. A message that the peer has answered has done its work.
    maySkipRepeats: true,
    request: (peer) =>
      beginRound.pipe(
        Effect.andThen(exchange.take(peer)),
        Effect.map((messages) => (messages.length === 0 ? undefined : messages))
      ),
    // A round without a single peer to beat is one all the same.
    onTick: Effect.andThen(beginRound, endRound),
    onBeat: (from, payload) =>
      payload === undefined && !heartbeats.configured.includes(from)
        ? Effect.undefined
        : exchange.answer(from, payload ?? []),
    onReply: (from, payload) => exchange.accept(from, payload ?? [])
  })

  return LeaseTransport.of({
    self: heartbeats.self,
    members: heartbeats.configured,
    heartbeats,
    intervalMillis: heartbeats.intervalMillis,
    deadAfterMillis: heartbeats.deadAfterMillis,
    send: exchange.send,
    attach: Effect.fnUntraced(function* (handlers) {
      if (exchange.handlers !== undefined) return yield* Effect.die("an election is attached to this transport already")
      exchange.handlers = handlers
      yield* piggybackConfig(
        heartbeats,
        () => handlers.config,
        (from, config) => handlers.onConfig(from, config)
      )
      yield* Effect.addFinalizer(() => Effect.sync(() => (exchange.handlers = undefined)))
    })
  })
})

/** The messages that wait, and the calls and answers that carry them. */
const makeExchange = Effect.fnUntraced(function* ({ deadAfterMillis, intervalMillis }: Heartbeats["Service"]) {
  const calls = yield* PeerCalls
  const inFlight = yield* FiberSet.make()
  // What a leader that closes hands over still goes out, also to a peer that is slow, but not for as long as a dead one may take.
  yield* Effect.addFinalizer(() =>
    FiberSet.awaitEmpty(inFlight).pipe(closingTimeout(Math.max(intervalMillis, closingMillis)))
  )
  const outbox = makeLeaseOutbox()
  const exchange: { handlers: LeaseHandlers | undefined } = { handlers: undefined }
  /** While handlers run for a beat, what they send waits for it: most of it can ride along. */
  let holds = 0

  const deliver = Effect.fnUntraced(function* (from: NodeId, payload: Schema.Json) {
    const messages = decodeMessages(payload)
    if (Option.isNone(messages)) return yield* countDropped("unreadable", { from })
    for (const message of messages.value) yield* exchange.handlers?.onMessage(from, message) ?? Effect.void
  })

  /** Sends messages as a call; their answers come back with the reply. */
  const call = (peer: NodeId, messages: ReadonlyArray<LeaseMessage>): Effect.Effect<void> =>
    // Longer than a round: on a busy machine no vote would come in time else, and a release that is lost costs a whole lease.
    leaseCall.call(calls, peer, messages, { timeout: deadAfterMillis }).pipe(
      Effect.flatMap((reply) => accept(peer, reply)),
      Effect.catchTag("CallFailed", ({ kind }) => countDropped("unreachable", { peer, kind })),
      FiberSet.run(inFlight),
      Effect.asVoid
    )
  const callOut = (peer: NodeId): Effect.Effect<void> =>
    Effect.suspend(() => {
      const waiting = outbox.take(peer)
      return waiting.length === 0 ? Effect.void : call(peer, waiting)
    })

  const hold = <A>(handling: Effect.Effect<A>): Effect.Effect<A> =>
    Effect.acquireUseRelease(
      Effect.sync(() => holds++),
      () => handling,
      () => Effect.sync(() => holds--)
    )
  const flush = Effect.suspend(() =>
    holds > 0 ? Effect.void : Effect.forEach(outbox.peers(), callOut, { discard: true })
  )
  const take = (peer: NodeId) => Effect.sync(() => outbox.take(peer))
  const accept = (from: NodeId, payload: Schema.Json) => Effect.ensuring(hold(deliver(from, payload)), flush)
  /** What the handlers send to the peer rides back, the rest goes out. */
  const answer = (from: NodeId, payload: Schema.Json) =>
    Effect.ensuring(hold(Effect.andThen(deliver(from, payload), take(from))), flush)

  const send = Effect.fnUntraced(function* (to: NodeId, message: LeaseMessage) {
    if (needsOwnCall(message)) return yield* call(to, [message])
    if (!outbox.put(to, message)) yield* countDropped("outbox_full", { to })
    if (holds === 0) yield* callOut(to)
  })

  yield* leaseCall.serve(calls, (payload, from) => answer(from, payload))
  return Object.assign(exchange, { take, accept, answer, send, hold, flush })
})
