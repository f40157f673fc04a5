/**
 * Tracks whether calls to a peer succeed, with one circuit breaker per peer.
 *
 * Membership says who is alive, but a live peer may still not respond to this node. After a few consecutive failures,
 * calls to it fail immediately instead of each waiting for its deadline. Only a successful call closes a circuit, and
 * there may be no callers, or the one call that is let through may never end. So peers with an open circuit are probed
 * periodically, outside the breaker. A peer's circuit is reset when it responds to a probe, or when membership sees it
 * come alive.
 */
import { Clock, Context, Duration, Effect, Exit, FiberMap, Layer, Metric, PubSub, Result, Schema, Stream } from "effect"
import { CircuitBreaker } from "effect/persistence"

import { PeerCall } from "./calls/PeerCall.ts"
import { CallFailed, PeerCalls } from "./calls/PeerCalls.ts"
import { Membership, type NodeId } from "./Membership.ts"
import { keepRunning } from "./platform/keepRunning.ts"
import { makeLoopMetrics } from "./platform/LoopMetrics.ts"
import { checkOptions, duration, timeProblem, withDefault } from "./platform/options.ts"

/** What the latest calls to a peer have shown. */
export type PeerReach = "reachable" | "unreachable"

/** What a failed call says about the peer: `answered` proves that it is there, and `unknown` says nothing. */
export type FailureMeaning = "unanswered" | "answered" | "unknown"

/** Calls to a peer have begun to fail, or are succeeding again. */
export interface ReachChange {
  readonly peer: NodeId
  readonly reach: PeerReach
}

/** The call was not sent, because recent calls to this peer failed. */
export class PeerUnreachable extends Schema.TaggedError<PeerUnreachable>()("PeerUnreachable", {
  peer: Schema.String,
  /** Time in ms until one call is let through; 0 while such a call is in progress. */
  retryAfterMillis: Schema.Finite
}) {
  override get message(): string {
    return `the latest calls to ${this.peer} failed; it is tried again in ${Math.ceil(this.retryAfterMillis)} ms`
  }
}

// `Infinity` is a number of failures, and of peers: no limit.
// @effect-diagnostics-next-line schemaNumber:off
const atLeast = (least: number) => Schema.Number.check(Schema.isGreaterThanOrEqualTo(least))

const Options = Schema.Struct({
  /**
   * The number of failures in a row after which a peer is unreachable, at least 1. Calls that overlap count as one.
   * Default 5.
   */
  failuresMax: withDefault(atLeast(1), 5),
  /** How long calls to an unreachable peer fail at once. Then one call goes through. Default 10 s. */
  rest: duration("10 seconds"),
  /** The time between two rounds of probes of the unreachable peers. Default 30 s. */
  probeInterval: duration("30 seconds"),
  /** The timeout of one probe. Default 5 s. */
  probeTimeout: duration("5 seconds"),
  /** The maximum number of peers that one round probes. Those that have waited longest go first. Default 8. */
  probesMax: withDefault(atLeast(0), 8)
}).check(
  Schema.makeFilter(({ probeInterval, probeTimeout }) =>
    timeProblem({ probeInterval, probeTimeout }, { endless: true })
  )
)
/** These options say when a peer counts as unreachable, and how it is probed. */
export type ReachabilityOptions = (typeof Options)["~type.make.in"]

/** Tracks whether calls to each peer get through. */
export class Reachability extends Context.Service<
  Reachability,
  {
    reach(peer: NodeId): Effect.Effect<PeerReach>
    /** Changes from now on; a slow reader loses the oldest. */
    readonly changes: Stream.Stream<ReachChange>
    /**
     * Runs a call unless the peer is unreachable, and records the outcome. `meaning` classifies failures; by default
     * each is `unanswered`. An interrupted call is not recorded, so put the deadline inside the call.
     */
    guard<A, E, R>(
      peer: NodeId,
      call: Effect.Effect<A, E, R>,
      meaning?: (error: E) => FailureMeaning
    ): Effect.Effect<A, E | PeerUnreachable, R>
    /** `PeerCalls` under the guard: a call to an unreachable peer fails with the kind `circuit_open`. */
    readonly calls: PeerCalls["Service"]
  }
>()("@coterie/membership/Reachability") {
  /**
   * Probes unreachable members until its scope closes. Every member must run it, because it also responds to the
   * probes. An invalid option is a defect (`OptionInvalid`).
   */
  static readonly layer = (
    options: ReachabilityOptions = {}
  ): Layer.Layer<Reachability, never, Membership | PeerCalls> =>
    Layer.effect(Reachability, Effect.flatMap(checkOptions("Reachability", Options, options), make)).pipe(
      Layer.provide(CircuitBreaker.layerStoreMemory())
    )
}

const probeCall = PeerCall.make({ name: "reachability.probe" })
const readersMax = 256

/** Kinds of `CallFailed` where the peer did not answer, and where it did; all others are this node's own faults. */
const unansweredKinds = new Set(["timeout", "unreachable", "wrong_peer", "wrong_cluster", "own_id", "protocol"])
const answers = new Set(["refused", "unreadable", "unexpected_reply"])

const meaningOf = ({ kind }: CallFailed): FailureMeaning => {
  if (unansweredKinds.has(kind)) return "unanswered"
  return answers.has(kind) ? "answered" : "unknown"
}

const outcomes = {
  unanswered: CircuitBreaker.failure(),
  answered: CircuitBreaker.success,
  unknown: CircuitBreaker.ignored
}

const loop = makeLoopMetrics("reachability_loop")
const unreachablePeers = Metric.gauge("reachability_unreachable_peers", {
  description: "Peers to which calls fail at once because the latest ones failed"
})
const rejectedCalls = Metric.counter("reachability_rejected_calls_total", {
  description: "Calls that were not made because their peer is unreachable",
  incremental: true
})

const make = Effect.fnUntraced(function* (options: typeof Options.Type) {
  const calls = yield* PeerCalls
  const circuits = yield* makeCircuits(options)
  yield* probeCall.serve(calls, () => Effect.void)
  yield* keepTrying(circuits, calls, options)
  return Reachability.of({
    guard: circuits.guard,
    calls: underGuard(calls, circuits.guard),
    reach: circuits.reach,
    changes: circuits.changes
  })
})

type Circuits = Effect.Success<ReturnType<typeof makeCircuits>>

/** One circuit per peer. `renew` replaces it with a closed one when the peer comes back. */
const makeCircuits = Effect.fnUntraced(function* ({ failuresMax, rest }: typeof Options.Type) {
  const breaker = yield* CircuitBreaker.make({
    tripPolicy: CircuitBreaker.consecutive(failuresMax),
    openDuration: rest
  })
  const changes = yield* Effect.acquireRelease(PubSub.sliding<ReachChange>(readersMax), PubSub.shutdown)
  /** In the order of their latest tries. */
  const unreachable = new Set<NodeId>()
  /** No key is used twice, because a call that never ends may still hold its circuit open. */
  const keys = new Map<NodeId, string>()
  let keysMade = 0
  const keyOf = (peer: NodeId) => {
    const key = keys.get(peer) ?? `${keysMade++} ${peer}`
    keys.set(peer, key)
    return key
  }
  const failures = new Map<NodeId, number>()

  const note = Effect.fnUntraced(function* (peer: NodeId, reach: PeerReach) {
    if (unreachable.has(peer) === (reach === "unreachable")) return
    if (reach === "unreachable") unreachable.add(peer)
    else unreachable.delete(peer)
    yield* Metric.update(unreachablePeers, unreachable.size)
    yield* PubSub.publish(changes, { peer, reach })
  })
  yield* breaker.transitions.pipe(
    Stream.filter(({ to }) => to !== "HalfOpen"),
    Stream.runForEach(({ key, to }) => {
      const peer = key.slice(key.indexOf(" ") + 1)
      return key === keys.get(peer) ? note(peer, to === "Open" ? "unreachable" : "reachable") : Effect.void
    }),
    Effect.forkScoped({ startImmediately: true })
  )
  return {
    guard: makeGuard(breaker, keyOf, failures),
    unreachable,
    changes: Stream.fromPubSub(changes),
    reach: (peer: NodeId) =>
      onSteadyClock(breaker.state(keyOf(peer))).pipe(
        Effect.map(({ _tag }): PeerReach => (_tag === "Closed" ? "reachable" : "unreachable")),
        Effect.orDie
      ),
    renew: Effect.fnUntraced(function* (peer: NodeId) {
      keys.delete(peer)
      yield* note(peer, "reachable")
    }),
    /** Drops the closed circuits of peers that are not members. */
    forgetOthers: (members: ReadonlySet<NodeId>) => {
      for (const peer of keys.keys()) if (!members.has(peer) && !unreachable.has(peer)) keys.delete(peer)
      for (const peer of failures.keys()) if (!members.has(peer)) failures.delete(peer)
    }
  }
})

/** Probes unreachable peers in rounds. A peer that responds, is no longer a member, or comes alive, is reset. */
const keepTrying = Effect.fnUntraced(function* (
  { forgetOthers, renew, unreachable }: Circuits,
  calls: PeerCalls["Service"],
  { probeInterval, probeTimeout, probesMax }: typeof Options.Type
) {
  const membership = yield* Membership
  const tries = yield* FiberMap.make<NodeId>()
  const attempt = (peer: NodeId) =>
    Effect.suspend(() => {
      unreachable.delete(peer)
      unreachable.add(peer)
      const probe = probeCall.call(calls, peer, undefined, { timeout: probeTimeout }).pipe(
        Effect.catchIf(
          (error) => meaningOf(error) === "answered",
          () => Effect.void
        ),
        Effect.andThen(() => (unreachable.has(peer) ? renew(peer) : Effect.void))
      )
      return FiberMap.run(tries, peer, Effect.ignore(probe), { onlyIfMissing: true })
    })
  const round = Effect.gen(function* () {
    const members = new Set((yield* membership.members).map(({ id }) => id))
    forgetOthers(members)
    for (const peer of unreachable) if (!members.has(peer)) yield* renew(peer)
    yield* Effect.forEach([...unreachable].slice(0, probesMax), attempt, { discard: true })
  })
  yield* loop.register
  yield* membership.changes.pipe(
    // Even a closed circuit begins again: failures from before the peer came alive, and calls still in progress, would open it later.
    Stream.filter(
      ({ member, previous }) => member.state === "alive" && (previous !== "alive" || unreachable.has(member.id))
    ),
    Stream.runForEach(({ member }) => renew(member.id)),
    keepRunning("reachability", loop),
    Effect.forkScoped({ startImmediately: true })
  )
  yield* Effect.delay(loop.iteration(round), probeInterval).pipe(
    Effect.forever,
    keepRunning("reachability", loop),
    loop.whileRunning,
    Effect.forkScoped
  )
})

type Guard = Reachability["Service"]["guard"]

/** The breaker sees a failure through its meaning, so what it fails with itself cannot be mistaken for the call's. */
const makeGuard =
  (breaker: CircuitBreaker.CircuitBreaker, keyOf: (peer: NodeId) => string, failures: Map<NodeId, number>): Guard =>
  (peer, call, meaning = () => "unanswered") =>
    Clock.clockWith((clock) => {
      const outcomeOf = countingOnce(failures, peer)
      return Effect.provideService(Effect.result(call), Clock.Clock, clock).pipe(
        breaker.execute({
          key: keyOf(peer),
          classify: Exit.match({
            onSuccess: (result) => outcomeOf(Result.isSuccess(result) ? "answered" : meaning(result.failure)),
            onFailure: () => outcomeOf("unanswered")
          })
        }),
        onSteadyClock,
        Effect.mapError(({ reason }) => new PeerUnreachable({ peer, retryAfterMillis: retryAfterMillis(reason) })),
        Effect.tapError(() => Metric.update(rejectedCalls, 1)),
        Effect.flatMap(Effect.fromResult)
      )
    })

/**
 * Judges a call that begins now. Its failure counts only if no other call's has counted meanwhile. Otherwise one short
 * stall of a peer would time out all open calls together, and open the circuit.
 */
const countingOnce = (failures: Map<NodeId, number>, peer: NodeId) => {
  const before = failures.get(peer)
  return (meaning: FailureMeaning) => {
    if (meaning !== "unanswered") return outcomes[meaning]
    if (failures.get(peer) !== before) return outcomes.unknown
    failures.set(peer, (before ?? 0) + 1)
    return outcomes.unanswered
  }
}

/** The breaker reads the wall clock, which may jump, so it is given the monotonic time instead. */
const onSteadyClock = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Clock.clockWith((clock) => Effect.provideService(effect, Clock.Clock, steady(clock)))

const steady = (clock: Clock.Clock): Clock.Clock => {
  const nanos = () => clock.monotonicTimeNanosUnsafe()
  const millis = () => Number(nanos() / 1_000_000n)
  return {
    currentTimeMillisUnsafe: millis,
    currentTimeMillis: Effect.sync(millis),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: clock.monotonicTimeNanos,
    sleep: (duration) => clock.sleep(duration)
  }
}

const underGuard = (calls: PeerCalls["Service"], guard: Guard): PeerCalls["Service"] => ({
  ...calls,
  call: (peer, question) =>
    guard(peer, calls.call(peer, question), meaningOf).pipe(
      Effect.catchTag("PeerUnreachable", ({ message }) =>
        Effect.fail(new CallFailed({ peer, name: question.name, kind: "circuit_open", detail: message }))
      )
    )
})

/** The store in memory cannot fail, so whatever else comes is a call in progress. */
const retryAfterMillis = (reason: CircuitBreaker.CircuitBreakerErrorReason): number =>
  reason._tag === "CircuitOpen" ? Duration.toMillis(reason.retryAfter) : 0
