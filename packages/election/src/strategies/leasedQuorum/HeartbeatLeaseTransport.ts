/**
 * Carries lease messages over heartbeats. Renewals and their responses are piggybacked on the regular heartbeats. A bid
 * or a release is sent immediately, as a separate call.
 */
import { Heartbeats, NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { Effect, FiberSet, Layer, Option, Schema } from "effect"

import { ElectionConfig, piggybackConfig } from "../../leadership/configPiggyback.ts"
import { deathCall, ProofName, reportDeaths } from "../../leadership/deathNotices.ts"
import type { LeaseMessage } from "./core/leaseMessages.ts"
import { countDropped } from "./leaseMetrics.ts"
import { type LeaseHandlers, LeaseTransport } from "./LeaseTransport.ts"
import { StoredHolders } from "./PromiseStore.ts"

/** The limit on received epochs, so that a faulty peer cannot push this node's epoch beyond the safe integers. */
const epochMax = 2 ** 52
const epoch = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: epochMax }))
const millis = Schema.Finite
/** Identifies the sender's process. */
const run = Schema.String.check(Schema.isPattern(/^[0-9a-z]{0,32}$/))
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
const lastingMillis = Schema.optionalKey(millis.check(Schema.isGreaterThanOrEqualTo(0)))
const holders = Schema.optionalKey(Schema.NullOr(StoredHolders))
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
      asksBack: Schema.optionalKey(Schema.Boolean),
      isSitting: Schema.optionalKey(Schema.Boolean),
      lastingMillis,
      proof: Schema.optionalKey(ProofName),
      holders,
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
      wasBlank: Schema.optionalKey(Schema.Boolean),
      allowsLeap: Schema.optionalKey(Schema.Boolean),
      doubtsList: Schema.optionalKey(Schema.Boolean),
      isUnlisted: Schema.optionalKey(Schema.Boolean),
      votesAsBefore: Schema.optionalKey(Schema.Boolean),
      lastVote: Schema.optionalKey(Schema.Union([Schema.Literal(""), ElectionConfig])),
      earlierLeaseMillis: Schema.optionalKey(millis),
      lastingMillis,
      holders,
      waitsFor: Schema.optionalKey(NodeId),
      rival: Schema.optionalKey(run),
      rivalMillis: Schema.optionalKey(millis.check(Schema.isGreaterThanOrEqualTo(0)))
    }),
    Schema.TaggedStruct("Release", { epoch, reserveFor: Schema.NullOr(NodeId), run })
  ])
).check(Schema.isMaxLength(8))
const decodeMessages = Schema.decodeUnknownOption(Messages)

/** The name of the piggyback and of the call. */
const channel = "lease"
/** Carries the same JSON as the piggyback, so `deliver` decodes both. */
const leaseCall = PeerCall.make({ name: channel, request: Schema.Json, reply: Schema.Json })

/** How long a closing node waits for messages in progress. It waits one round if that is longer. */
const closingMillis = 1000

/**
 * A beat times out after one round. Losing a renewal that way costs little, but a lost bid or release would leave votes
 * granted to a node that does not lead. A voter without a promise needs responses, however slow they are.
 */
const needsOwnCall = (message: LeaseMessage): boolean =>
  message._tag === "Release" || (message._tag === "Request" && (message.kind === "bid" || message.asksBack === true))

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
  const calls = yield* PeerCalls
  const exchange = yield* makeExchange(heartbeats)
  let begun = false

  /**
   * The first beat of a round starts the election's round. The renewals and queries that the election then sends are
   * piggybacked on the beats that follow.
   */
  const beginRound = Effect.suspend(() => {
    if (begun) return Effect.void
    begun = true
    return exchange.hold(exchange.handlers?.onRound ?? Effect.void)
  })
  /** Runs after the round's beats were sent. Messages that no beat has carried are sent as calls. */
  const endRound = Effect.suspend(() => {
    begun = false
    return exchange.flush
  })

  yield* heartbeats.ride({
    name: channel,
    // A node that lists this one must learn of its leader, even if this one does not list that node.
    audience: "everybody",
    // A peer without a waiting message needs no beat, and a message that it has responded to needs no repeat.
    maySkipRepeats: true,
    request: (peer) =>
      beginRound.pipe(
        Effect.andThen(exchange.take(peer)),
        Effect.map((messages) => (messages.length === 0 ? undefined : messages))
      ),
    // The election's round must run even if there is no peer to send a beat to.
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
      const { onDeath = () => Effect.void } = handlers
      yield* deathCall.serve(calls, ({ proof }) => onDeath(proof))
      yield* reportDeaths(calls, () => heartbeats.configured.filter((id) => id !== heartbeats.self), onDeath)
    })
  })
})

/** Maximum number of messages that wait for one peer. Beyond it, the oldest is dropped. */
const waitingMax = 8

/** Holds each peer's messages until a beat or a call can carry them. */
const makeLeaseOutbox = () => {
  const waiting = new Map<NodeId, ReadonlyArray<LeaseMessage>>()
  return {
    /** Adds a message. Returns false when the oldest was dropped to make room. */
    put: (to: NodeId, message: LeaseMessage): boolean => {
      const before = waiting.get(to) ?? []
      waiting.set(to, [...before.slice(-(waitingMax - 1)), message])
      return before.length < waitingMax
    },
    /** Takes everything that waits for a peer. */
    take: (peer: NodeId): ReadonlyArray<LeaseMessage> => {
      const messages = waiting.get(peer) ?? []
      waiting.delete(peer)
      return messages
    },
    /** The peers that have waiting messages. */
    peers: (): ReadonlyArray<NodeId> => [...waiting.keys()]
  }
}

/** Queues outgoing messages, and sends them in calls or in responses. */
const makeExchange = Effect.fnUntraced(function* ({ deadAfterMillis, intervalMillis }: Heartbeats["Service"]) {
  const calls = yield* PeerCalls
  const inFlight = yield* FiberSet.make()
  // A closing leader's handover must reach a slow peer too, but a dead peer must not delay the shutdown for long.
  yield* Effect.addFinalizer(() =>
    FiberSet.awaitEmpty(inFlight).pipe(closingTimeout(Math.max(intervalMillis, closingMillis)))
  )
  const outbox = makeLeaseOutbox()
  const exchange: { handlers: LeaseHandlers | undefined } = { handlers: undefined }
  /** While handlers run for a beat, their messages are queued, because the beat can carry most of them. */
  let holds = 0

  const deliver = Effect.fnUntraced(function* (from: NodeId, payload: Schema.Json) {
    const messages = decodeMessages(payload)
    if (Option.isNone(messages)) return yield* countDropped("unreadable", { from })
    for (const message of messages.value) yield* exchange.handlers?.onMessage(from, message) ?? Effect.void
  })

  /** Sends messages as a call. The reply carries the peer's responses. */
  const call = (peer: NodeId, messages: ReadonlyArray<LeaseMessage>): Effect.Effect<void> =>
    // The timeout exceeds a round, or a busy machine would get no vote in time. A lost release also costs a whole lease.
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
  /** Handles a peer's messages. Messages for that peer go into the response, and the others are sent separately. */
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
