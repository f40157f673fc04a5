/**
 * The consensus group that the demo's nodes host themselves: `LeasedQuorumElection` says who leads, and a majority acknowledges each write.
 *
 * Its messages are calls between members, so they take the same delayed links as heartbeats. The value is in memory only and nobody reads it,
 * so a new leader does not look for the newest one.
 */
import {
  Election,
  HeartbeatLeaseTransport,
  LeasedQuorumElection,
  type PromiseStore,
  type PromiseStoreFailed
} from "@coterie/election"
import { type CallFailed, Heartbeats, type NodeId, PeerCalls } from "@coterie/membership"
import { Context, Duration, Effect, FiberSet, Layer, Queue, Schedule, Schema, Stream } from "effect"

import { besideAgents } from "./node/besideAgents.ts"

/** Times of the group. */
export interface EmbeddedGroupOptions {
  /** How long votes are lent to a leader; longer than a round of heartbeats. */
  readonly lease: Duration.Duration
  /** How long a write, a message or a ping waits for its answer. */
  readonly answerTimeout: Duration.Duration
}

/** A write was not acknowledged; it may have happened all the same, unless it was refused. */
export class WriteFailed extends Schema.TaggedError<WriteFailed>()("WriteFailed", {
  refused: Schema.Boolean,
  detail: Schema.String
}) {
  override get message(): string {
    return `the write was not acknowledged: ${this.detail}`
  }
}

/** One voter of the embedded group; the voters are those of the agents. */
export class EmbeddedGroup extends Context.Service<
  EmbeddedGroup,
  {
    readonly options: EmbeddedGroupOptions
    readonly voters: ReadonlyArray<NodeId>
    /** Who leads the group. */
    readonly election: Election["Service"]
    /** What this voter holds now. */
    readonly value: Effect.Effect<string>
    /** Returns once `first` leads the new group: whoever is elected before hands leadership to it. */
    begin(first: NodeId): Effect.Effect<void>
    /** Writes through this voter, which forwards to the leader when it does not lead; done once a majority holds it. */
    write(value: string): Effect.Effect<void, WriteFailed>
    /** Round trip to another voter's process. */
    ping(voter: NodeId): Effect.Effect<Duration.Duration, CallFailed>
  }
>()("@coterie/node-agent/dev/EmbeddedGroup") {
  /** Runs a voter until the scope closes. */
  static readonly layer = (
    options: EmbeddedGroupOptions
  ): Layer.Layer<EmbeddedGroup, PromiseStoreFailed, Heartbeats | PeerCalls | PromiseStore> =>
    Layer.effect(EmbeddedGroup, make(options)).pipe(
      // Only the agent's locality moves the leader: no member is preferred for its id.
      Layer.provide(LeasedQuorumElection.layer({ lease: options.lease, cooldown: Duration.days(1) })),
      Layer.provide(HeartbeatLeaseTransport.layer),
      Layer.provide(besideAgents)
    )
}

const valueLengthMax = 256
const Value = Schema.String.check(Schema.isMaxLength(valueLengthMax))
const Version = Schema.Struct({ term: Schema.Int, index: Schema.Int, value: Value })

const storeCall = "group.store"
const writeCall = "group.write"
const pingCall = "group.ping"

/** Messages on their way above which writes are refused. */
const inFlightMax = 256

/** A write that came to a node that leads no more did not happen, so it is repeated until the hand-over must be over. */
const untilLed = { schedule: Schedule.spaced("50 millis"), times: 20 }
const notLeading = "nobody leads"

const make = Effect.fnUntraced(function* (options: EmbeddedGroupOptions) {
  const { answerTimeout: timeout } = options
  const calls = yield* PeerCalls
  const election = yield* Election
  const { beatNow = Effect.never, configured: voters, self } = yield* Heartbeats
  const { lead, value } = yield* makeReplica(timeout)
  yield* calls.answer(writeCall, (_, payload) => lead(payload))
  yield* calls.answer(pingCall, () => Effect.succeed("pong"))

  const forward = (leader: NodeId, payload: string) =>
    Effect.match(calls.call(leader, { name: writeCall, payload, timeout }), {
      onFailure: ({ message }) => message,
      onSuccess: (answer) => (typeof answer === "string" ? answer : null)
    })
  const writeOnce = Effect.fn("EmbeddedGroup.write")(function* (payload: string) {
    const { leader = null } = yield* election.leadership
    const detail =
      leader === null ? notLeading : yield* leader === self ? lead(payload) : forward(leader, payload)
    if (detail !== null) return yield* new WriteFailed({ refused: detail === notLeading, detail })
  })

  return EmbeddedGroup.of({
    options,
    voters,
    election,
    value,
    begin: (first) => {
      const leads = Stream.runDrain(Stream.takeUntil(election.changes, ({ leader }) => leader === first))
      const handOver = Effect.retry(election.transfer(first), Schedule.spaced("50 millis"))
      // The voters learn of each other by beats: an audience does not wait for the next round.
      const hurry = Effect.forever(beatNow)
      return Effect.raceAllFirst([leads, hurry, Effect.andThen(Effect.ignore(handOver), Effect.never)])
    },
    write: (payload) => Effect.retry(writeOnce(payload), { ...untilLed, while: ({ refused }) => refused }),
    ping: Effect.fn("EmbeddedGroup.ping")(function* (peer) {
      const [roundTrip] = yield* Effect.timed(calls.call(peer, { name: pingCall, payload: null, timeout }))
      return roundTrip
    })
  })
})

/** This voter's copy of the value, and the way to write one to all of them. */
const makeReplica = Effect.fnUntraced(function* (timeout: Duration.Duration) {
  const calls = yield* PeerCalls
  const election = yield* Election
  const { configured, self } = yield* Heartbeats
  const others = configured.filter((id) => id !== self)
  const inFlight = yield* FiberSet.make()
  let held: typeof Version.Type = { term: 0, index: 0, value: "" }

  /** Keeps the newest version; false for one of a leader that was deposed. */
  const store = (version: typeof Version.Type): boolean => {
    if (version.term < held.term) return false
    if (version.term > held.term || version.index > held.index) held = version
    return true
  }
  yield* calls.answer(storeCall, (_, payload) =>
    Effect.succeed(Schema.is(Version)(payload) && store(payload))
  )

  /** Writes as the leader; returns why not, or null once a majority holds the value. */
  const lead = Effect.fnUntraced(function* (value: Schema.Json) {
    if (!Schema.is(Value)(value)) return `a value has at most ${valueLengthMax} characters`
    const { leader, term } = yield* election.leadership
    if (leader !== self) return notLeading
    if ((yield* FiberSet.size(inFlight)) >= inFlightMax) return "too many writes wait"
    const payload = { term, index: held.index + 1, value }
    store(payload)
    const answers = yield* Queue.unbounded<boolean>()
    // In fibers of their own: a majority ends the write, but all are to have the value.
    for (const peer of others) {
      const stored = Effect.orElseSucceed(
        calls.call(peer, { name: storeCall, payload, timeout }),
        () => false
      )
      yield* FiberSet.run(
        inFlight,
        Effect.flatMap(stored, (answer) => Queue.offer(answers, answer === true))
      )
    }
    const needed = (yield* election.quorum).needed - 1
    const acknowledged = yield* Stream.fromQueue(answers).pipe(
      Stream.take(others.length),
      Stream.filter((isStored) => isStored),
      Stream.take(needed),
      Stream.runCount
    )
    return acknowledged === needed ? null : "no majority answered"
  })
  return { lead, value: Effect.sync(() => held.value) }
})
