/**
 * `Election` by a deterministic rule over heartbeats: the live member with the smallest id leads, if a majority of the
 * configured members is alive.
 *
 * It needs no votes, leases or disk, and elects within two heartbeats of reaching a quorum. Each node decides from its
 * own view, so a one-way or partial network fault can cause two leaders at once. `term` is local: never use it as a
 * fencing token. The rule is in `core/quorumElection.ts`.
 */
import { type HeartbeatPiggyback, Heartbeats, monotonicMillisOf, NodeId } from "@coterie/membership"
import { closingTimeout } from "@coterie/membership/closingTimeout"
import { checkLayerOptions, duration, withDefault } from "@coterie/membership/options"
import { Clock, Duration, Effect, Layer, Metric, Option, Schema, Stream, SubscriptionRef } from "effect"

import { Election, type Leadership } from "../../Election.ts"
import { watchConfigs } from "../../leadership/configPiggyback.ts"
import { electionConfig } from "../../leadership/core/otherConfigs.ts"
import { makeElectionReporter } from "../../leadership/electionMetrics.ts"
import { mustLead, refuseTransfer, uninterrupted } from "../../leadership/resign.ts"
import { makeLeaderWork } from "../../leadership/whileLeader.ts"
import { voteOrFollow } from "../followed/voteOrFollow.ts"
import * as Core from "./core/quorumElection.ts"
import { explainQuorum } from "./core/quorumReasons.ts"

/** Options of `QuorumElection`; every node of a cluster must use the same. */
export const QuorumElectionOptions = Schema.Struct({
  /**
   * How long a member with a smaller id than the leader's must have been alive before it takes over; also how long a
   * leader that resigned stands back. Zero lets it take over at once. Default 120 s.
   */
  masterCooldown: duration("120 seconds"),
  /**
   * `strict` (the default) counts only configured members, and a node that starts follows the incumbent. A leader that
   * loses its quorum stops leading immediately, and its work stops at the next heartbeat. `exact` reproduces the
   * original rule with its quirks: every node that is heard from counts, a node that starts elects at once, and a
   * leader leads until its next decision.
   */
  mode: withDefault(Schema.Literals(["exact", "strict"]), "strict")
})
/** Options of `QuorumElection`. */
export type QuorumElectionOptions = (typeof QuorumElectionOptions)["~type.make.in"]

/** What a node says of itself in each beat and answer. No decision uses `term`. */
const Payload = Schema.Struct({
  term: Schema.Int.check(Schema.isGreaterThanOrEqualTo(0)),
  leader: Schema.NullOr(NodeId),
  standby: Schema.Boolean
})
const decodePayload = Schema.decodeUnknownOption(Payload)

const metrics = {
  disagreements: Metric.counter("election_disagreements_total", {
    description: "QuorumElection: heartbeats that named another leader; lasting growth means two leaders",
    incremental: true
  }),
  ignored: Metric.counter("election_messages_ignored_total", {
    description: "QuorumElection: messages that were unreadable or not counted, by reason",
    incremental: true
  })
}

const reporter = makeElectionReporter("quorum")

/** Elects the live member with the smallest id over `Heartbeats`. `term` is not a fencing token. */
export const QuorumElection = {
  /**
   * Takes part in the election until its scope closes. A leader then stops its work and announces that it is stepping
   * down, so that a successor takes over immediately. That takes as long as the work takes to stop, and at most the
   * heartbeats' `deadAfter`. An invalid option is a defect (`OptionInvalid`).
   */
  layer: (options: QuorumElectionOptions = {}): Layer.Layer<Election, never, Heartbeats> =>
    Layer.effect(
      Election,
      Effect.flatMap(checkLayerOptions("QuorumElection", QuorumElectionOptions, options), takePart)
    )
}

const takePart = Effect.fnUntraced(function* (options: typeof QuorumElectionOptions.Type) {
  const heartbeats = yield* Heartbeats
  const config = electionConfig(heartbeats.configured, "quorum")
  return yield* voteOrFollow(heartbeats, make(options), { config, termsFence: false })
})

const make = Effect.fnUntraced(function* (options: typeof QuorumElectionOptions.Type) {
  const heartbeats = yield* Heartbeats
  const { self } = heartbeats
  const scope = yield* Effect.scope
  const node = yield* makeNode({
    self,
    members: heartbeats.configured,
    deadAfterMillis: heartbeats.deadAfterMillis,
    cooldownMillis: Duration.toMillis(options.masterCooldown),
    mode: options.mode
  })
  const work = yield* makeLeaderWork(self, node.changes, {
    remaining: (term) =>
      node.query((state, nowMillis) =>
        Core.isLeader(state, nowMillis) && state.term === term ? Duration.infinity : Duration.zero
      )
  })
  yield* node.apply((nowMillis) => ({ _tag: "Start", nowMillis }))
  yield* Effect.addFinalizer(() => node.stop)
  const configs = yield* watchConfigs(heartbeats, electionConfig(heartbeats.configured, "quorum"))
  yield* heartbeats.ride(riderOf(node))

  const view = {
    self,
    isLeader: node.query(Core.isLeader),
    leadership: Effect.map(node.state, leadershipOf)
  }
  const release = node.apply((nowMillis) => ({ _tag: "Resign", nowMillis })).pipe(work.afterWork)
  yield* Effect.addFinalizer(() =>
    mustLead(view).pipe(
      Effect.andThen(release),
      Effect.andThen(heartbeats.beatNow ?? Effect.void),
      closingTimeout(heartbeats.deadAfterMillis),
      Effect.ignore
    )
  )
  return Election.of({
    ...view,
    quorum: node.query((state, nowMillis) => ({
      alive: Core.liveSet(state, nowMillis).length,
      needed: Core.quorumNeeded(state),
      present: Core.hasQuorum(state, nowMillis)
    })),
    termsFence: false,
    // A death is found at the next decision.
    failOver: Duration.millis(heartbeats.deadAfterMillis + heartbeats.intervalMillis),
    changes: node.changes,
    whileLeader: work.whileLeader,
    resign: mustLead(view).pipe(
      Effect.andThen(release),
      uninterrupted(scope),
      Effect.withSpan("QuorumElection.resign")
    ),
    transfer: refuseTransfer(view, "every node elects the smallest live member by itself"),
    explain: Effect.flatMap(configs, (heard) =>
      node.query((state, nowMillis) => explainQuorum(state, nowMillis, heard))
    )
  })
})

type Node = Effect.Success<ReturnType<typeof makeNode>>

/** Holds the state of the core, feeds it events stamped with the monotonic clock, and reports what it says. */
const makeNode = Effect.fnUntraced(function* (rules: Core.QuorumRules) {
  const ref = yield* SubscriptionRef.make(Core.initial(rules))

  const query = <A>(ask: (state: Core.QuorumElectionState, nowMillis: number) => A): Effect.Effect<A> =>
    Clock.clockWith((clock) => Effect.map(SubscriptionRef.get(ref), (state) => ask(state, monotonicMillisOf(clock))))

  const measure = Effect.gen(function* () {
    yield* reporter.set("isLeader", (yield* query(Core.isLeader)) ? 1 : 0)
    yield* reporter.set("quorum", (yield* query(Core.hasQuorum)) ? 1 : 0)
    yield* reporter.set("term", (yield* SubscriptionRef.get(ref)).term)
  })

  const apply = (eventAt: (nowMillis: number) => Core.QuorumEvent): Effect.Effect<void> =>
    Clock.clockWith((clock) =>
      SubscriptionRef.modify(ref, (state) => {
        const [next, effects] = Core.step(state, eventAt(monotonicMillisOf(clock)))
        return [effects, next]
      })
    ).pipe(
      Effect.flatMap(Effect.forEach((effect) => report(rules.self, effect))),
      Effect.andThen(measure),
      // A caller that gives up must not leave a change unreported.
      Effect.uninterruptible
    )

  return {
    state: SubscriptionRef.get(ref),
    query,
    apply,
    changes: SubscriptionRef.changes(ref).pipe(
      Stream.map(leadershipOf),
      Stream.changes,
      Stream.buffer({ capacity: 1, strategy: "sliding" })
    ),
    /** Nobody is known to lead any more, so work ends. */
    stop: Effect.andThen(
      SubscriptionRef.update(ref, (state) => ({ ...state, leader: undefined })),
      measure
    )
  }
})

const riderOf = (node: Node): HeartbeatPiggyback => {
  const payload = Effect.map(node.state, payloadOf)
  return {
    name: "election",
    request: () => payload,
    onTick: node.apply((nowMillis) => ({ _tag: "Tick", nowMillis })),
    onBeat: Effect.fnUntraced(function* (from, received) {
      const said = yield* readPayload(node, from, received)
      yield* node.apply((nowMillis) => ({ _tag: "Beat", from, ...said, nowMillis }))
      return yield* payload
    }),
    onReply: Effect.fnUntraced(function* (from, received) {
      const said = yield* readPayload(node, from, received)
      yield* node.apply((nowMillis) => ({ _tag: "Reply", from, ...said, nowMillis }))
    })
  }
}

/**
 * Returns whether the peer stands back, and whom it names as the leader; undefined when it does not say, as after the
 * end of its election. A payload that cannot be read is counted, and the contact still counts as contact.
 */
const readPayload = Effect.fnUntraced(function* (node: Node, from: NodeId, received: Schema.Json | undefined) {
  if (received === undefined) return undefined
  const payload = decodePayload(received)
  if (Option.isNone(payload)) {
    yield* ignored(from, "payload")
    return undefined
  }
  const { leader } = yield* node.state
  if (leader !== undefined && payload.value.leader !== null && payload.value.leader !== leader) {
    yield* Metric.update(metrics.disagreements, 1)
  }
  return { standby: payload.value.standby, leader: payload.value.leader ?? undefined }
})

const report = Effect.fnUntraced(function* (self: NodeId, effect: Core.QuorumEffect) {
  if (effect._tag === "StrangerIgnored") return yield* ignored(effect.from, "stranger")
  const { cause, leader, previous, term } = effect
  yield* reporter.changed(cause)
  yield* Effect.logInfo("leader changed", { node: self, leader, previous, term, cause })
})

const ignored = (from: string, reason: "payload" | "stranger"): Effect.Effect<void> =>
  Effect.andThen(
    Metric.update(Metric.withAttributes(metrics.ignored, { reason }), 1),
    Effect.logDebug("election message ignored", { from, reason })
  )

const leadershipOf = ({ leader, term }: Core.QuorumElectionState): Leadership => ({ leader, term })

const payloadOf = (state: Core.QuorumElectionState): typeof Payload.Encoded => ({
  term: state.term,
  leader: state.leader ?? null,
  standby: Core.isStandby(state)
})
