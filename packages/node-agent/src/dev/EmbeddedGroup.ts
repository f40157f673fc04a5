/**
 * The consensus group that the demo's nodes host themselves: `LeasedQuorumElection` says who leads, and a majority
 * acknowledges each write.
 *
 * Its messages are calls between members, so they take the same delayed links as heartbeats. The value is in memory
 * only, and the demo only times its reads, so a new leader does not look for the newest one.
 */
import {
  askLeader,
  Election,
  HeartbeatLeaseTransport,
  LeasedQuorumElection,
  type PromiseStore,
  type PromiseStoreFailed
} from "@coterie/election"
import { type CallFailed, Heartbeats, type NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { Context, Duration, Effect, FiberSet, Layer, Metric, Queue, Schedule, Schema, Stream } from "effect"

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

const VoterState = Schema.Struct({
  leader: Schema.NullOr(Schema.String),
  term: Schema.Int,
  /** The number of the newest write that it holds. */
  index: Schema.Int
})
/** What a voter says about itself. */
export type VoterState = typeof VoterState.Type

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
    /** The position of `value` in the order of all versions. */
    readonly position: Effect.Effect<number>
    /** A strong read: the leader has a majority store its value again. Answers that value and its new position. */
    readonly confirm: Effect.Effect<{ readonly position: number; readonly value: string }, WriteFailed>
    /** Returns once `first` leads the new group: a voter that is elected earlier hands leadership to it. */
    begin(first: NodeId): Effect.Effect<void>
    /** Writes through this voter, which forwards to the leader when it does not lead; done once a majority holds it. */
    write(value: string): Effect.Effect<void, WriteFailed>
    /** Round trip to another voter's process. */
    ping(voter: NodeId): Effect.Effect<Duration.Duration, CallFailed>
    /** Asks a voter, which may be this one, for its state. */
    stateOf(voter: NodeId, timeout: Duration.Duration): Effect.Effect<VoterState, CallFailed>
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

const positionOf = ({ index, term }: typeof Version.Type): number => term * 2 ** 32 + index

const storeCall = PeerCall.make({ name: "group.store", request: Version, reply: Schema.Boolean })
const pingCall = PeerCall.make({ name: "group.ping" })
const stateCall = PeerCall.make({ name: "group.state", reply: VoterState })

/** Messages on their way above which writes are refused. */
const inFlightMax = 256

/** A write that reached a former leader had no effect, so it is retried until the transfer must be over. */
const untilLed = { schedule: Schedule.spaced("50 millis"), times: 20 }
const failed = (detail: string) => new WriteFailed({ refused: false, detail })
const notLeading = () => new WriteFailed({ refused: true, detail: "there is no leader" })

const make = Effect.fnUntraced(function* (options: EmbeddedGroupOptions) {
  const { answerTimeout: timeout } = options
  const calls = yield* PeerCalls
  const election = yield* Election
  const { beatNow, configured: voters } = yield* Heartbeats
  const { held, lead } = yield* makeReplica(timeout)
  const writeCall = PeerCall.make({
    name: "group.write",
    request: Schema.NullOr(Schema.String),
    reply: Version,
    error: WriteFailed,
    timeout
  })
  yield* writeCall.serve(calls, lead)
  yield* pingCall.serve(calls, () => Effect.void)
  const state = Effect.zipWith(election.leadership, held, ({ leader = null, term }, { index }) => ({
    leader,
    term,
    index
  }))
  yield* stateCall.serve(calls, () => state)

  const writeAtLeader = askLeader(writeCall, { election, calls, here: lead })
  const writeOnce = Effect.fn("EmbeddedGroup.write")(function* (payload: string | null) {
    // `NoLeader` alone does not say whether the write may have happened.
    if ((yield* election.leadership).leader === undefined) return yield* notLeading()
    return yield* Effect.catchTag(writeAtLeader(payload), "NoLeader", ({ detail }) => Effect.fail(failed(detail)))
  })
  const write = (payload: string | null) =>
    Effect.retry(writeOnce(payload), { ...untilLed, while: ({ refused }) => refused })

  return EmbeddedGroup.of({
    options,
    voters,
    election,
    value: Effect.map(held, ({ value }) => value),
    position: Effect.map(held, positionOf),
    confirm: Effect.map(write(null), (version) => ({ position: positionOf(version), value: version.value })),
    begin: (first) => {
      const leads = Stream.runDrain(Stream.takeUntil(election.changes, ({ leader }) => leader === first))
      const handOver = Effect.retry(election.transfer(first), Schedule.spaced("50 millis"))
      // The voters learn of each other by heartbeats, and an audience should not wait for the next round.
      const hurry = Effect.forever(beatNow)
      return Effect.raceAllFirst([leads, hurry, Effect.andThen(Effect.ignore(handOver), Effect.never)])
    },
    write: (payload) => Effect.asVoid(write(payload)),
    ping: Effect.fn("EmbeddedGroup.ping")(function* (peer) {
      const [roundTrip] = yield* Effect.timed(pingCall.call(calls, peer, undefined, { timeout }))
      return roundTrip
    }),
    stateOf: (voter, timeout) =>
      voter === election.self ? state : stateCall.call(calls, voter, undefined, { timeout })
  })
})

/** This voter's replica of the value, and the way to write a value to all replicas. */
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
  yield* storeCall.serve(calls, (version) => Effect.sync(() => store(version)))

  /** Writes as the leader; done once a majority holds the value. Null writes the value that it has. */
  const lead = Effect.fnUntraced(function* (given: string | null) {
    const value = given ?? held.value
    if (!Schema.is(Value)(value)) return yield* failed(`a value has at most ${valueLengthMax} characters`)
    const { leader, term } = yield* election.leadership
    if (leader !== self) return yield* notLeading()
    if ((yield* FiberSet.size(inFlight)) >= inFlightMax) return yield* failed("too many writes are waiting")
    const payload = { term, index: held.index + 1, value }
    store(payload)
    const answers = yield* Queue.unbounded<boolean>()
    // In fibers of their own: a majority ends the write, but all are to have the value.
    for (const peer of others) {
      const stored = Effect.orElseSucceed(storeCall.call(calls, peer, payload, { timeout }), () => false)
      yield* FiberSet.run(
        inFlight,
        Effect.flatMap(stored, (answer) => Queue.offer(answers, answer))
      )
    }
    const needed = (yield* election.quorum).needed - 1
    const acknowledged = yield* Stream.fromQueue(answers).pipe(
      Stream.take(others.length),
      Stream.filter((isStored) => isStored),
      Stream.take(needed),
      Stream.runCount
    )
    if (acknowledged !== needed) return yield* failed("no majority answered")
    return payload
  })
  return { lead, held: Effect.sync(() => held) }
})

/**
 * Lets the group's election run over the agents' heartbeats and calls without being taken for theirs: it has names of
 * its own, and its metrics are discarded.
 */
const besideAgents: Layer.Layer<Heartbeats | PeerCalls, never, Heartbeats | PeerCalls> = Layer.effectContext(
  Effect.gen(function* () {
    const heartbeats = yield* Heartbeats
    const calls = yield* PeerCalls
    const metrics = new Map()
    const apart = Effect.provideService(Metric.MetricRegistry, metrics)
    return Context.make(Metric.MetricRegistry, metrics).pipe(
      Context.add(Heartbeats, {
        ...heartbeats,
        ride: (piggyback) =>
          heartbeats.ride({
            ...piggyback,
            name: demoName(piggyback.name),
            request: (peer) => apart(piggyback.request(peer)),
            onTick: apart(piggyback.onTick),
            onBeat: (from, payload) => apart(piggyback.onBeat(from, payload)),
            onReply: (from, payload) => apart(piggyback.onReply(from, payload))
          })
      }),
      Context.add(PeerCalls, {
        ...calls,
        call: (peer, question) => calls.call(peer, { ...question, name: demoName(question.name) }),
        answer: (name, handler) => calls.answer(demoName(name), (from, payload) => apart(handler(from, payload)))
      })
    )
  })
)

const demoName = (name: string): string => `demo.${name}`
