/** One node of a leased quorum: drives the core, saves its promises and sends its messages. */
import type { Undated } from "@coterie/membership/internal/core/Undated"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Clock, Effect, Option, Random } from "effect"

import { DeathProofs } from "../../deaths/DeathProofs.ts"
import { makeProbation } from "../../deaths/probation.ts"
import type { Leadership } from "../../Election.ts"
import { ChangingVoters, type ListedVoters } from "../../leadership/ChangingVoters.ts"
import { clockTerm } from "../../leadership/core/clockTerm.ts"
import { votersTopic } from "../../leadership/deathNotices.ts"
import { driveCore, leaseClock } from "../../leadership/driveCore.ts"
import { makeLeadershipReader } from "../../leadership/leadershipNews.ts"
import { runName } from "./core/incarnations.ts"
import { startLeasedQuorum, stepLeasedQuorum } from "./core/leasedQuorum.ts"
import { sayAwaited } from "./core/leasedQuorumReasons.ts"
import {
  knownLeader,
  type LeasedQuorumEffect,
  type LeasedQuorumEvent,
  type LeasedQuorumState,
  type LeasedQuorumTiming
} from "./core/leasedQuorumState.ts"
import { restsUntilMillis } from "./core/leaseRest.ts"
import { isAlone } from "./core/provenDeath.ts"
import { mayElectApart, type VotedUnder } from "./core/votedUnder.ts"
import { countMissedEvent, countSaveFailure, reportLease, reportStart } from "./leaseMetrics.ts"
import { LeaseTransport } from "./LeaseTransport.ts"
import { lastVotersDeath, recordRelease } from "./loneVoter.ts"
import { PromiseStore, PromiseStoreFailed } from "./PromiseStore.ts"

/** An event without its time and random number, which the node adds. */
export type UndatedEvent = Undated<LeasedQuorumEvent, "random">

/** What a node reports to. */
export interface LeasedQuorumOwner {
  /** Takes the leadership after every event, changed or not. */
  announce(leadership: Leadership): Effect.Effect<void>
  /** Stops the leader's work, in a fiber of its own, and runs `stopped` after it. */
  stopWork(stopped: Effect.Effect<void>): Effect.Effect<void>
}

/** Events that may wait while a promise is saved; a disk that stalls must not pile up messages. */
const waitingMax = 256

/** The state of a node that starts now, with the list of `ChangingVoters` or else the transport's members. */
const firstState = Effect.fnUntraced(function* (timing: LeasedQuorumTiming) {
  const { members, self } = yield* LeaseTransport
  const listed = Option.getOrUndefined(yield* Effect.serviceOption(ChangingVoters))?.current()
  const store = yield* PromiseStore
  const voted = yield* store.loadVoted ?? Effect.undefined
  const voters = listed?.ids ?? members
  // Nobody restores a lone voter's state beside a running leader, so its proof needs no time limit.
  const validMillis = isAlone(self, voters) ? Infinity : 2 * timing.leaseMillis
  const proof = yield* (yield* DeathProofs).offer({ topic: votersTopic, validMillis })
  const lastDeath = yield* lastVotersDeath(voted)
  const state = startLeasedQuorum({
    self,
    members: voters,
    proof: proof?.name,
    isLastVoterDead: lastDeath !== undefined,
    listVersion: listed?.version ?? 0,
    timing,
    promised: yield* store.load,
    voted,
    nowMillis: yield* yield* leaseClock,
    run: runName(yield* Clock.currentTimeMillis, yield* Random.next)
  })
  if (voted === undefined || !mayElectApart(voted, { voters: state.members, listVersion: state.listVersion }))
    return { first: state, lastDeath, proof }
  const detail = `${self} last voted among ${voted.voters.join(", ")}, and these voters and ${state.members.join(", ")} could each elect a leader. Add or remove only one voter in each deploy, or stop all old voters and delete their state files`
  return yield* Effect.die(new OptionInvalid({ of: "LeasedQuorumElection", option: "voters", detail }))
})

/** Logs whom a voter is waiting for before its first vote, once that has lasted for a lease. */
const warnWhileUnsure = Effect.fnUntraced(function* (current: () => LeasedQuorumState) {
  for (let pauseMillis = current().timing.leaseMillis; ; pauseMillis = 60_000) {
    yield* Effect.sleep(pauseMillis)
    const { awaited, self } = current()
    const reason = sayAwaited(current())
    if (reason === undefined) return
    yield* Effect.logWarning(`this node ${reason}`, { event: "election.first", self, awaited })
  }
})

export const makeLeasedQuorumNode = Effect.fnUntraced(function* (timing: LeasedQuorumTiming, owner: LeasedQuorumOwner) {
  yield* reportStart
  const transport = yield* LeaseTransport
  const store = yield* PromiseStore
  const nowMillis = yield* leaseClock
  const { self } = transport
  const { first, lastDeath, proof } = yield* firstState(timing)
  const { forget } = yield* DeathProofs
  const probation = makeProbation(proof)
  let state = first
  yield* Effect.addFinalizer(() => recordRelease(store, state))
  let restEndMillis = -Infinity
  let afterEvent: (() => void) | undefined
  let won: { readonly epoch: number; readonly voters: ListedVoters } | undefined
  const leadershipOf = makeLeadershipReader()
  const leadership = Effect.map(nowMillis, (millis) => leadershipOf(knownLeader(state, millis)))
  const announce = Effect.flatMap(leadership, (now) => owner.announce(now))

  /** The new state takes effect only after its promise is on disk. A step whose promise cannot be saved is discarded. */
  const take = Effect.fnUntraced(function* (event: UndatedEvent, nowMillis: number) {
    const moment = event._tag === "Poll" ? { ...event, nowMillis, random: yield* Random.next } : { ...event, nowMillis }
    const [next, effects] = stepLeasedQuorum(state, moment, clockTerm(yield* Clock.currentTimeMillis))
    const promise = effects.findLast(({ _tag }) => _tag === "Persist")
    if (promise?._tag === "Persist") yield* saveIn(store, promise)
    if (lastDeath !== undefined && next.hasVoted && !state.hasVoted) yield* forget(lastDeath)
    state = next
    // Before anything is sent: a run that has lent its vote to another must not pass for a leader.
    probation.note(state.role._tag === "Holder", nowMillis)
    if (state.role._tag === "Holder" && (event._tag === "Beat" || promise !== undefined)) proof?.renew()
    for (const effect of effects)
      if (effect._tag === "Lead")
        won = { epoch: effect.epoch, voters: { version: state.listVersion, ids: state.members } }
    restEndMillis = restsUntilMillis(state, nowMillis)
    afterEvent?.()
    return effects
  })

  const driver = yield* driveCore<UndatedEvent, LeasedQuorumEffect>({
    nowMillis,
    step: (event, now) =>
      Effect.catchTag(take(event, now), "PromiseStoreFailed", (failure) =>
        // A step that saves nothing, so it cannot fail in turn.
        Effect.andThen(countSaveFailure(failure), Effect.orDie(take({ _tag: "SaveFailed" }, now)))
      ),
    // The end of the lease is noticed when it comes, not at the next poll.
    deadlineMillis: () =>
      state.role._tag === "Holder" ? Math.min(state.role.validUntilMillis, probation.dueAtMillis()) : Infinity,
    tick: { _tag: "Poll" },
    perform: (effect) => {
      if (effect._tag === "Send") return transport.send(effect.to, effect.message)
      if (effect._tag === "StopLeading") return owner.stopWork(apply({ _tag: "WorkStopped", epoch: effect.epoch }))
      return reportLease(self, effect)
    },
    settled: announce
  })
  const apply = (event: UndatedEvent): Effect.Effect<void> => Effect.asVoid(driver.apply(event))
  const unlessOverloaded = makeAdmission()

  yield* announce
  if (sayAwaited(state) !== undefined) yield* Effect.forkScoped(warnWhileUnsure(() => state))
  return {
    apply,
    /** Applies an event from the network. It is dropped, as any message may be, when too many are waiting. */
    offer: (event: UndatedEvent): Effect.Effect<void> => unlessOverloaded(apply(event)),
    /** Returns once the state meets the condition. */
    until: (isMet: (state: LeasedQuorumState) => boolean) => driver.until(() => isMet(state)),
    poll: apply({ _tag: "Poll" }),
    restsUntilMillis: () => restEndMillis,
    isHolder: () => state.role._tag === "Holder",
    afterEvents: (listener: (() => void) | undefined): void => void (afterEvent = listener),
    config: () => state.config,
    /** Whether a node with this config tells nothing new: it agrees, and no node was known to differ. */
    isOldNews: (config: string) =>
      config === state.config && state.others.size + state.clashing.length + state.claims.length === 0,
    /** The list under which this node won the epoch, if that is its latest. */
    votersOf: (epoch: number) => (won?.epoch === epoch ? won.voters : undefined),
    /** Answers a question about the state of this moment. */
    query: <A>(ask: (state: LeasedQuorumState, nowMillis: number) => A): Effect.Effect<A> =>
      Effect.map(nowMillis, (millis) => ask(state, millis)),
    leadership
  }
})

/** Turns a defect of the store into a failed save, so that it does not end the node's polling. */
const saveIn = (
  store: PromiseStore["Service"],
  { promised, voted }: { readonly promised: number; readonly voted: VotedUnder }
) =>
  Effect.suspend(() => store.save(promised, voted)).pipe(
    Effect.catchDefect((cause) =>
      Effect.fail(new PromiseStoreFailed({ operation: "save", location: "a store that died", cause }))
    )
  )

/** Limits the number of waiting events from the network, and drops the excess. */
const makeAdmission = () => {
  let waiting = 0
  return (effect: Effect.Effect<void>): Effect.Effect<void> =>
    Effect.suspend(() => {
      if (waiting >= waitingMax) return countMissedEvent
      waiting++
      return Effect.ensuring(
        effect,
        Effect.sync(() => waiting--)
      )
    })
}
