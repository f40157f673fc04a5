/**
 * `Overrides` that the elected leader stores in its note. Any node can send a request to the leader, which alone makes
 * changes and publishes them. The leader also ends a pause, by its monotonic clock; time without a leader does not
 * count.
 *
 * Provide `VotersNote` with `LeasedQuorumElection`, or `StoreNote` with `LeaseElection`.
 */
import { askLeader, Election, type NoLeader } from "@coterie/election"
import { monotonicMillis, PeerCall, PeerCalls, VersionedDocument } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Clock, Duration, Effect, Layer, Random, Schedule, Schema, Stream, Struct, SubscriptionRef } from "effect"

import { nothingDecided } from "./core/decided.ts"
import { decideAsLeader, type DecisionAnswer, type DecisionRequest, lastPauseOf, SentBatch } from "./decideAsLeader.ts"
import { Decided, Decision, type DecisionBatch, DecisionRefused, Overrides, DecisionsUnavailable } from "./Overrides.ts"
import { readOverrides } from "./overridesText.ts"

/** Keeps the operators' decisions in the leader's note. */
export const LeaderOverrides = {
  /** Takes part until its scope closes. An election without fencing tokens is a defect (`OptionInvalid`). */
  layer: Layer.effect(
    Overrides,
    Effect.suspend(() => make(() => 0))
  ),
  /**
   * As `layer`, for a note that may have lost its latest changes. A new leader raises the version to `versionMin` and
   * clears the record, so that no node keeps a copy from before the loss.
   */
  layerFrom: (versionMin: () => number) => Layer.effect(Overrides, make(versionMin))
}

/** How long a request waits for a leader that can respond. Exceeds most changes of leadership. */
const leaderTimeout = Duration.seconds(10)

const Wanted = Schema.Union([Decision, SentBatch])
const Ages = Schema.Array(Schema.Struct({ version: Schema.Natural, ageMillis: Schema.Finite }))
const decisionsCall = PeerCall.make({
  name: "decisions",
  request: Schema.Struct({ decision: Schema.NullOr(Wanted), forMillis: Schema.optionalKey(Schema.Finite) }),
  reply: Schema.Struct({ ...Decided.fields, ages: Ages }),
  error: Schema.Union([DecisionsUnavailable, DecisionRefused]),
  // Includes a write to the voters' disks.
  timeout: "3 seconds"
})

const make = Effect.fnUntraced(function* (versionMin: () => number) {
  const election = yield* Election
  const { self } = election
  if (!election.termsFence) {
    const detail = "needs an election with fencing tokens, LeasedQuorumElection or LeaseElection"
    return yield* Effect.die(new OptionInvalid({ of: "LeaderOverrides", option: "Election", detail }))
  }
  const { adopt, changes } = yield* makeCopy
  const { changeIntent, decideHere } = yield* decideAsLeader(election, adopt, versionMin)
  const calls = yield* PeerCalls
  yield* decisionsCall.serve(calls, decideHere, () =>
    Effect.fail(new DecisionRefused({ detail: `${self} does not know such a decision; is it of an older release?` }))
  )
  const route = { election, calls, here: decideHere }
  // A decision may be repeated, whatever became of the last try.
  const send = askLeader(decisionsCall, {
    ...route,
    patience: leaderTimeout,
    isTransient: ({ _tag }) => _tag === "DecisionsUnavailable"
  })
  const ask = (decision: Decision | null) =>
    requestFor(decision).pipe(
      Effect.flatMap(send),
      Effect.catchTag("NoLeader", ({ detail }) => Effect.fail(new DecisionsUnavailable({ detail })))
    )

  // To read is to decide nothing, so there is nothing to refuse.
  const read = ask(null).pipe(
    Effect.catchTag("DecisionRefused", ({ detail }) => Effect.fail(new DecisionsUnavailable({ detail }))),
    Effect.map(decidedIn)
  )
  // For work in the background, which waits as long as it takes.
  const answer = Effect.orDie(Effect.retry(askLeader(decisionsCall, route)({ decision: null }), backOff))
  return Overrides.of({
    read: Effect.withSpan(read, "LeaderOverrides.read"),
    decide: Effect.fn("LeaderOverrides.decide")(ask, Effect.map(decidedIn)),
    decideAll: Effect.fn("LeaderOverrides.decideAll")(sendBatch(askLeader(decisionsCall, route))),
    changes: onceKnown(changes, answer),
    localChanges: changes,
    changeIntent,
    decisionsMade: decisionsSince(yield* monotonicMillis, changes, answer)
  })
})

/** A copy at version 0 may only have missed the decisions, so it counts once the leader has confirmed it. */
const onceKnown = (changes: Stream.Stream<Decided>, answer: Effect.Effect<DecisionAnswer>): Stream.Stream<Decided> => {
  let isKnown = false
  const received = Stream.runHead(Stream.filter(changes, ({ version }) => version > 0))
  const confirmed = Effect.flatMap(answer, ({ version }) => (version === 0 ? Effect.void : Effect.never))
  return Stream.unwrap(
    Effect.gen(function* () {
      if (!isKnown) yield* Effect.raceFirst(received, confirmed)
      isKnown = true
      return changes
    })
  )
}

/** Sends a batch until a leader answers. Its id makes a repeat harmless, and the answer to a repeat true. */
const sendBatch = (
  send: (request: DecisionRequest) => Effect.Effect<DecisionAnswer, DecisionRefused | DecisionsUnavailable | NoLeader>
) =>
  Effect.fnUntraced(function* (batch: DecisionBatch) {
    const id = (yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER)).toString(36)
    const request = yield* requestFor({ _tag: "batch", id, ...batch })
    let mayBeStored = false
    return yield* send(request).pipe(
      Effect.tapError(({ _tag }) => Effect.sync(() => (mayBeStored ||= _tag !== "DecisionRefused"))),
      Effect.retry({
        while: ({ _tag }) => _tag !== "DecisionRefused",
        schedule: Schedule.upTo(Schedule.spaced("200 millis"), { duration: leaderTimeout })
      }),
      Effect.mapError((error) =>
        // Only a leader that has compared versions has certainly looked for the id.
        error._tag === "DecisionRefused" && (!mayBeStored || error.currentVersion !== undefined)
          ? error
          : new DecisionsUnavailable({ detail: error.detail })
      ),
      Effect.map(decidedIn)
    )
  })

/** Refuses an invalid decision at once. The length of a pause travels, as the leader's clock may differ from ours. */
const requestFor = Effect.fnUntraced(function* (
  decision: DecisionRequest["decision"]
): Effect.fn.Return<DecisionRequest, DecisionRefused> {
  if (decision === null) return { decision }
  yield* Effect.mapError(
    Schema.decodeEffect(Wanted)(decision),
    ({ message }) => new DecisionRefused({ detail: `the decision is invalid: ${message}` })
  )
  const pause = lastPauseOf(decision)
  return pause ? { decision, forMillis: pause.untilMillis - (yield* Clock.currentTimeMillis) } : { decision }
})

const decidedIn = (answer: DecisionAnswer): Decided => Struct.omit(answer, ["ages"])

const backOff = Schedule.min([Schedule.exponential("200 millis"), Schedule.spaced("1 minute")])

/**
 * The record also holds what was decided before the start. Its times are of other clocks, so the leader is asked for
 * ages.
 */
const decisionsSince = (
  startedMillis: number,
  changes: Stream.Stream<Decided>,
  answer: Effect.Effect<DecisionAnswer>
): Stream.Stream<Decision> =>
  Stream.unwrap(
    Effect.gen(function* () {
      yield* Stream.runHead(Stream.filter(changes, ({ version }) => version > 0))
      const { ages, version: newest } = yield* answer
      const uptimeMillis = (yield* monotonicMillis) - startedMillis
      const first = ages.find(({ ageMillis }) => ageMillis <= uptimeMillis)?.version ?? newest + 1
      return Stream.mapAccum(
        changes,
        () => first - 1,
        (seen, { record, version }) => [
          Math.max(seen, version),
          record.slice(Math.max(0, record.length - (version - seen))).map(({ decision }) => decision)
        ]
      )
    })
  )

/** What this node knows to be decided; the leader's copy spreads to all nodes. */
const makeCopy = Effect.gen(function* () {
  const document = yield* VersionedDocument.make({
    name: "decisions-full",
    schema: Decided,
    initial: { value: nothingDecided, version: nothingDecided.version }
  }).pipe(Effect.orDie)
  const adopt = (text: string) =>
    readOverrides(text).pipe(
      Effect.flatMap((decided) => document.replace(decided, decided.version)),
      // A new leader begins with what all may know already.
      Effect.catchTag("VersionNotNewer", () => Effect.void),
      Effect.catch((error) => Effect.logWarning("what operators decided could not be told", error))
    )
  const changes = Effect.gen(function* () {
    // Listening starts before the copy is read, so that no change falls between.
    const later = yield* Stream.toQueue(document.changes, { capacity: 16 })
    return Stream.concat(Stream.fromEffect(document.current), Stream.fromQueue(later))
  }).pipe(Stream.unwrap)
  const known = yield* SubscriptionRef.make<Decided>(nothingDecided)
  yield* changes.pipe(
    Stream.mapEffect(() => document.current),
    Stream.runForEach(({ value }) => SubscriptionRef.set(known, value)),
    keepRunning("overrides"),
    Effect.forkScoped
  )
  return { adopt, changes: Stream.changes(SubscriptionRef.changes(known)) }
})
