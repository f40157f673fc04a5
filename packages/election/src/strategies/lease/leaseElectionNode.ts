/** One node of a lease election: drives the core, and makes the calls to the store that the core requests. */
import { monotonicMillis, type NodeId } from "@coterie/membership"
import type { Undated } from "@coterie/membership/internal/core/Undated"
import { reportDefect } from "@coterie/membership/internal/keepRunning"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Cause, Duration, Effect, Random, type Scope } from "effect"

import { ProtocolViolation, TimedOut } from "../../ConsensusGroups.ts"
import { makeProbation } from "../../deaths/probation.ts"
import type { OfferedProof } from "../../deaths/Witness.ts"
import type { Leadership } from "../../Election.ts"
import { driveCore } from "../../leadership/driveCore.ts"
import type { OwnLeadership } from "../../leadership/electionMetrics.ts"
import { makeLeadershipReader } from "../../leadership/leadershipNews.ts"
import { leaseTimeReader } from "../../leadership/SuspendClock.ts"
import { describeReason } from "../../stores/describeReason.ts"
import { LeaseStore, LeaseStoreError, type TakeOver } from "../../stores/LeaseStore.ts"
import { coverOf } from "./core/cover.ts"
import { startContender, stepContender } from "./core/leaseContender.ts"
import {
  confirmedLeader,
  type ContenderEffect,
  type ContenderEvent,
  type ContenderState,
  type ContenderTiming,
  dueAtMillis,
  knownLeader,
  type LeaseAnswer,
  type LeaseCall
} from "./core/leaseContenderState.ts"
import { leaseWait } from "./core/leaseWait.ts"
import { type FollowCall, makeFollowCall } from "./followCall.ts"
import { makeHolderWatch } from "./holderDeaths.ts"
import { leaseElectionLoop, makeStoreReporter, warnOfOldStore } from "./leaseElectionMetrics.ts"
import { makeWaitLog, warnOfLostWrites } from "./reportWait.ts"

/** An event without its time and random number, which the node adds. */
type BareEvent = Undated<ContenderEvent, "random">

/** Who contends for which lease. */
export interface LeaseContender {
  readonly self: NodeId
  /** The name of this incarnation of the node in the store. */
  readonly holder: string
  readonly name: string
  readonly timing: ContenderTiming
  /** The proof of death that `holder` names. */
  readonly proof?: OfferedProof | undefined
}

/** What a node reports to. */
export interface LeaseElectionOwner {
  /** Takes the leadership after every event, changed or not. */
  announce(leadership: Leadership): Effect.Effect<void>
  /** Undefined for the election of a tick. */
  readonly reporter: LeaseReporter | undefined
  /** Stops the leader's work, in a fiber of its own, and runs `stopped` after it. */
  stopWork(stopped: Effect.Effect<void>): Effect.Effect<void>
}

/** What only a lasting election reports. */
export interface LeaseReporter {
  /** Like `announce`, for `Election.confirmedChanges`. */
  announceConfirmed(leadership: Leadership): Effect.Effect<void>
  /** Takes after every event whether the store responds. */
  reachable(isReachable: boolean): Effect.Effect<void>
  own(news: OwnLeadership): Effect.Effect<void>
}

/** A node that contends from now until its scope closes. */
export const makeLeaseElectionNode = Effect.fnUntraced(function* (
  { holder, name, proof, self, timing }: LeaseContender,
  owner: LeaseElectionOwner
) {
  const nowMillis = yield* leaseTimeReader
  const scope = yield* Effect.scope
  const call = yield* makeCaller({ name, holder, timing, proof })
  const followCall = yield* makeFollowCall(name, timing)
  const store = yield* LeaseStore
  const { keepsReleased, mayLoseWrites, system } = store
  let state = startContender({ node: self, holder, timing, keepsReleased, nowMillis: nowMillis() })
  const leadershipOf = makeLeadershipReader()
  const leadership = Effect.sync(() => leadershipOf(knownLeader(state, nowMillis())))
  const waitBeside = (storeMillis: number) => leaseWait(state, nowMillis(), storeMillis)
  const wait = Effect.suspend(() =>
    store.waitMillis === undefined
      ? Effect.succeed(waitBeside(0))
      : claimTerms(timing, coverOf(state).cover, nowMillis).pipe(
          Effect.flatMap((terms) => storeWait(store, name, terms)),
          Effect.map(waitBeside)
        )
  )
  const logWait = makeWaitLog(name, timing)
  if (timing.outageMillis !== undefined && mayLoseWrites === true) yield* warnOfLostWrites(system)
  const holders = yield* makeHolderWatch((dead, death) => apply({ _tag: "Died", holder: dead, death }))
  const probation = makeProbation(proof)
  const { reporter } = owner

  const driver = yield* driveCore<BareEvent, ContenderEffect>({
    nowMillis: Effect.sync(nowMillis),
    step: (event, now) =>
      Effect.map(Random.next, (random) => {
        const [next, effects] = stepContender(state, { ...event, nowMillis: now, random })
        state = next
        probation.note(state.role._tag === "Holding", now, state.death?.wasSettled === false)
        return effects
      }),
    // Timers stop while the machine is suspended. Checking at every poll notices a lease that expired meanwhile.
    deadlineMillis: (now) => {
      const due = dueAtMillis(state, now)
      return due === undefined ? Infinity : Math.min(now + timing.pollMillis, due, probation.dueAtMillis())
    },
    tick: { _tag: "Tick" },
    perform: (effect): Effect.Effect<unknown> => perform(effect, { apply, call, followCall, owner, scope, system }),
    settled: Effect.gen(function* () {
      yield* owner.announce(yield* leadership)
      if (reporter !== undefined) {
        yield* reporter.announceConfirmed(leadershipOf(confirmedLeader(state, nowMillis())))
        yield* reporter.reachable(state.reachable)
      }
      yield* logWait(yield* wait)
      const seen = state.observation?.lease?.holder
      yield* holders.watch(seen === holder ? undefined : seen)
    })
  })
  const apply = (event: BareEvent): Effect.Effect<void> => Effect.asVoid(driver.apply(event))

  yield* followCall.serve((request) => driver.apply({ _tag: "Followed", request }))
  yield* apply({ _tag: "Tick" })
  return {
    apply,
    leadership,
    wait,
    /** Answers a question about the state of this moment. */
    query: <A>(request: (state: ContenderState, nowMillis: number) => A): Effect.Effect<A> =>
      Effect.sync(() => request(state, nowMillis()))
  }
})

/** What a node acts with. */
interface Dependencies {
  readonly system: string
  readonly scope: Scope.Scope
  readonly owner: LeaseElectionOwner
  readonly call: (call: LeaseCall) => Effect.Effect<LeaseAnswer>
  readonly followCall: FollowCall
  readonly apply: (event: BareEvent) => Effect.Effect<void>
}

const perform = (
  effect: ContenderEffect,
  { apply, call, followCall, owner, scope, system }: Dependencies
): Effect.Effect<unknown> => {
  switch (effect._tag) {
    case "Ask":
      return call(effect.call).pipe(
        Effect.flatMap((answer) => apply({ _tag: "Answered", id: effect.id, answer })),
        Effect.forkIn(scope)
      )
    case "Follow":
      return followCall.ask(effect.request).pipe(
        Effect.flatMap((reply) => (reply === null ? Effect.void : apply({ _tag: "Replied", reply }))),
        Effect.forkIn(scope)
      )
    case "Reply":
      // `followCall` sends it.
      return Effect.void
    case "StopLeading":
      return owner.stopWork(apply({ _tag: "WorkStopped", epoch: effect.epoch }))
    case "Lead":
    case "Lost":
      return owner.reporter?.own(effect) ?? Effect.void
    case "WentBack":
      return warnOfOldStore(system, effect)
  }
}

/**
 * The length of a claim, and its cover on the store's clock. That clock is read first, so a delay only shortens the
 * cover.
 */
const claimTerms = Effect.fnUntraced(function* (
  timing: ContenderTiming,
  cover: TakeOver["cover"],
  nowMillis: () => number
) {
  const ttlMillis = timing.outageMillis ?? timing.ttlMillis
  if (cover === undefined) return { ttlMillis }
  const untilMillis = (yield* monotonicMillis) + cover.untilMillis - nowMillis()
  return { ttlMillis, cover: { ...cover, untilMillis } }
})

/** The result only explains a wait, so a defect here must not stop the election. */
const storeWait = (store: LeaseStore["Service"], name: string, terms: Pick<TakeOver, "cover" | "ttlMillis">) =>
  Effect.suspend(() => store.waitMillis?.(name, terms) ?? Effect.succeed(0)).pipe(
    Effect.catchCause((cause) => Effect.as(reportDefect("election", cause), 0))
  )

/**
 * Calls the store for the core. A call times out after a third of the time to live, so that a failed renewal can be
 * retried.
 */
const makeCaller = Effect.fnUntraced(function* ({ holder, name, proof, timing }: Omit<LeaseContender, "self">) {
  const store = yield* LeaseStore
  const timeoutMillis = timing.ttlMillis / 3
  const nowMillis = yield* leaseTimeReader
  const reportStore = makeStoreReporter(name, timing.ttlMillis)

  const request = (call: LeaseCall): Effect.Effect<LeaseAnswer, LeaseStoreError> => {
    switch (call._tag) {
      case "Read":
        return Effect.map(store.read(name), (lease) => ({ _tag: "Found", lease }))
      case "TakeOver":
        return claimTerms(timing, call.cover, nowMillis).pipe(
          Effect.flatMap((terms) =>
            store.takeOver(name, { from: call.from, epochMin: call.epochMin, holder, ...terms })
          ),
          Effect.map((epoch) => (epoch === undefined ? { _tag: "Refused" } : { _tag: "Taken", epoch }))
        )
      case "Renew":
        return Effect.map(store.renew(name, { holder, epoch: call.epoch }), doneOrRefused)
      case "Release":
        return Effect.map(release(call), doneOrRefused)
    }
  }

  const release = ({ epoch, of }: Extract<LeaseCall, { readonly _tag: "Release" }>) =>
    of === undefined
      ? store.release(name, { holder, epoch })
      : // A store that waits for a forgotten holder may show a dead one that had a successor.
        Effect.flatMap(storeWait(store, name, { ttlMillis: timing.ttlMillis }), (waitMillis) =>
          waitMillis > 0 ? Effect.succeed(false) : store.release(name, { holder: of, epoch })
        )

  const answered = (call: LeaseCall, answer: LeaseAnswer) => {
    if (answer._tag === "Taken" || (answer._tag === "Done" && call._tag === "Renew")) proof?.renew()
    return reportStore.answered(answer)
  }

  const failed = (call: LeaseCall, reason: LeaseStoreError["reason"]) =>
    Effect.fail(new LeaseStoreError({ store: store.system, operation: operations[call._tag], reason }))

  return (call: LeaseCall): Effect.Effect<LeaseAnswer> =>
    Effect.suspend(() => request(call)).pipe(
      // A store interrupts its own call when, for instance, it waits for a fiber of a pool that has closed.
      Effect.catchCauseIf(Cause.hasInterruptsOnly, () => Effect.die("the store interrupted the call")),
      Effect.timeoutOrElse({
        duration: Duration.millis(timeoutMillis),
        orElse: () => failed(call, new TimedOut({ afterMillis: timeoutMillis }))
      }),
      // The core makes no further call until this one is answered, so a defect must become an answer too.
      Effect.catchDefect((defect) =>
        Effect.andThen(
          Effect.logError("a call to the lease store died", { store: store.system, defect }).pipe(
            logSeldom(`lease store died: ${name}`)
          ),
          failed(call, new ProtocolViolation({ detail: `it died: ${String(defect)}` }))
        )
      ),
      leaseElectionLoop.iteration,
      Effect.tap((answer) => answered(call, answer)),
      Effect.catchTag("LeaseStoreError", (error) =>
        Effect.as(reportStore.failed(error), {
          _tag: "Unknown",
          detail: describeReason(error.reason).slice(0, detailLengthMax)
        } as const)
      )
    )
})

/** Keeps explanations short enough to read. */
const detailLengthMax = 600

const operations = { Read: "read", TakeOver: "takeOver", Renew: "renew", Release: "release" } as const

const doneOrRefused = (done: boolean): LeaseAnswer => ({ _tag: done ? "Done" : "Refused" })
