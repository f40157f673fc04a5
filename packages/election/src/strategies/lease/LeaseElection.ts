/**
 * `Election` by a lease in a store that all nodes can reach. The holder of the lease leads. Without the store no node
 * leads, unless `storeOutage` is set.
 *
 * It is safe under pauses, lost responses, clock jumps, and clock drift up to `drift`, and it is as available as the
 * store. The term is the lease's epoch. It increases and belongs to only one leader, so it is a fencing token. The
 * rules are in `core/leaseContender.ts`.
 *
 * The wall clock is only a floor for epochs, so that they rise also after a restore.
 */
import { Membership, monotonicMillis } from "@coterie/membership"
import { checkOptions } from "@coterie/membership/internal/options"
import { Clock, Duration, Effect, Layer, Option, Random, Scope } from "effect"

import { DeathProofs } from "../../deaths/DeathProofs.ts"
import { Election, type Leadership } from "../../Election.ts"
import { inSeconds } from "../../leadership/core/clockTerm.ts"
import { makeLeadershipNews } from "../../leadership/leadershipNews.ts"
import { preferWorkers } from "../../leadership/preferWorkers.ts"
import { mustLead, refuseTransfer, stepDownAtClose, uninterrupted } from "../../leadership/resign.ts"
import { leaderWorkOn } from "../../leadership/whileLeader.ts"
import { LeaseStore, type TakeOver } from "../../stores/LeaseStore.ts"
import { explainLease } from "./core/leaseContenderReasons.ts"
import {
  type ContenderState,
  holderName,
  isLeader,
  isSteppingDown,
  leaseLeftMillis,
  overlapLeftMillis
} from "./core/leaseContenderState.ts"
import { leaseProofTerms } from "./holderDeaths.ts"
import { drawSmallTerm, readGrants, recordGrants } from "./leaderNotes.ts"
import { reportElection } from "./leaseElectionMetrics.ts"
import { type LeaseReporter, makeLeaseElectionNode } from "./leaseElectionNode.ts"
import { failOverOf, LeaseElectionOptions, type LeaseElectionOptionsInput, timingOf } from "./LeaseElectionOptions.ts"
import { describeWait } from "./reportWait.ts"
import { storedCounts } from "./storedCounts.ts"

/** Elects the holder of a lease in a `LeaseStore`. The term is a fencing token. */
export const LeaseElection = {
  /**
   * Campaigns until its scope closes. It then releases the lease if it holds it, so that the next leader need not wait
   * for it to expire. That takes as long as running work takes to stop, and at most `ttl`. An invalid option is a
   * defect (`OptionInvalid`).
   */
  layer: (options: LeaseElectionOptionsInput): Layer.Layer<Election, never, LeaseStore> =>
    Layer.effect(Election, Effect.flatMap(check(options), takePart))
}

const check = (options: LeaseElectionOptionsInput) => checkOptions("LeaseElection", LeaseElectionOptions, options)

/** A lease tells nothing about the other contenders, so only a node that is also a member can prefer workers. */
const takePart = Effect.fnUntraced(function* (options: typeof LeaseElectionOptions.Type) {
  const election = yield* make(options)
  const membership = Option.getOrUndefined(yield* Effect.serviceOption(Membership))
  return membership?.self === options.self ? yield* preferWorkers(election, membership, options.name) : election
})

/** Starts a contender with its leader's work. It contends until its `scope` closes, and releases nothing by itself. */
export const contend = Effect.fnUntraced(function* (
  options: typeof LeaseElectionOptions.Type,
  given: LeaseStore["Service"],
  reporter?: LeaseReporter
) {
  const { self, termsAbove = 0 } = options
  const smallTermsAbove = inSeconds(termsAbove)
  const timing = timingOf(options)
  const { standAside, store } = withStandAside(withEpochsAbove(given, termsAbove), options.ttl)
  const proof = yield* (yield* DeathProofs).offer(leaseProofTerms(given, timing.ttlMillis))
  const holder = holderName(self, yield* randomRun, proof?.name)
  // This scope outlives the handover at shutdown, during which the node must keep renewing its lease.
  const scope = yield* Scope.fork(yield* Effect.scope)
  const news = yield* makeLeadershipNews
  const timeOf = (millis: (state: ContenderState, now: number) => number): Effect.Effect<Duration.Duration> =>
    Effect.suspend(() => Effect.map(node.query(millis), Duration.millis))
  const work = leaderWorkOn(self, news.first, {
    remaining: (term) =>
      timeOf((state, now) => (scope.state._tag === "Closed" ? 0 : leaseLeftMillis(term)(state, now))),
    termIsFencingToken: true,
    smallTerm: (term): Effect.Effect<number | undefined> =>
      drawSmallTerm(store, options.name, { holder, epoch: term }, smallTermsAbove),
    smallTermAbove: (term, floor): Effect.Effect<number | undefined> =>
      drawSmallTerm(store, options.name, { holder, epoch: term }, Math.max(floor, smallTermsAbove)),
    grants: {
      earlier: () =>
        // The leaders below `termsAbove` kept their records elsewhere.
        Effect.map(readGrants(store, options.name, 2 * timing.ttlMillis), (earlier) =>
          earlier?.smallTerm === 0 && termsAbove > 0
            ? { ...earlier, smallTerm: smallTermsAbove, isComplete: false }
            : earlier
        ),
      record: (epoch, running) => recordGrants(store, options.name, { holder, epoch }, running)
    },
    overlap: timeOf(overlapLeftMillis),
    // Where writes may be lost, a lease that looks unchanged may have had another holder.
    ...(store.mayLoseWrites !== true && { vacancy: timeOf(vacancyMillis) })
  })
  const node = yield* makeLeaseElectionNode(
    { self, holder, name: options.name, timing, proof },
    {
      announce: news.announce,
      reporter,
      // Runs in the node's scope. Work that resigns is interrupted, and that must not interrupt the lease's release.
      stopWork: (stopped) => Effect.asVoid(Effect.forkIn(work.afterWork(stopped), scope))
    }
  ).pipe(Effect.provideService(LeaseStore, store), Scope.provide(scope))
  const contending: Contending = {
    whileLeader: work.whileLeader,
    quorum: node.query(({ reachable }) => ({ alive: reachable ? 1 : 0, needed: 1, present: reachable })),
    explainWait: Effect.flatMap(node.wait, (wait) => (wait ? describeWait(wait) : Effect.undefined))
  }
  return { contending, holder, news, node, scope, standAside }
})

/** What a tick of a job needs of an election. */
export type Contending = Pick<Election["Service"], "explainWait" | "quorum" | "whileLeader">

const make = Effect.fnUntraced(function* (options: typeof LeaseElectionOptions.Type) {
  const { self } = options
  const store = yield* LeaseStore
  const confirmed = yield* makeLeadershipNews
  const reporter = { ...(yield* reportElection(options)), announceConfirmed: confirmed.announce }
  const { contending, holder, news, node, scope, standAside } = yield* contend(options, store, reporter)
  const { announce, changes, until } = news
  const announceAll = (leadership: Leadership) => Effect.andThen(announce(leadership), confirmed.announce(leadership))
  const view = { self, isLeader: node.query(isLeader), leadership: node.leadership }
  const stepDown = mustLead(view).pipe(
    Effect.andThen(node.apply({ _tag: "StepDown" })),
    Effect.andThen(until(Effect.map(node.query(isSteppingDown), (is) => !is)))
  )
  // A claim that is in progress may still win the lease, which would then be held by a process that is gone.
  yield* stepDownAtClose(Effect.andThen(until(node.query(hasNoClaim)), stepDown), {
    scope,
    leadership: view.leadership,
    announce: announceAll,
    within: options.ttl
  })

  return Election.of({
    ...view,
    ...contending,
    termsFence: true,
    failOver: failOverOf(timingOf(options)),
    survivesRestarts: store.survivesRestarts ?? false,
    isLocal: store.system === "sqlite",
    shardCounts: storedCounts(store, { ...options, holder, whileLeader: contending.whileLeader }),
    standAside,
    changes,
    confirmedChanges: confirmed.changes,
    renewNow: node.apply({ _tag: "RenewNow" }),
    resign: stepDown.pipe(uninterrupted(scope), Effect.withSpan("LeaseElection.resign")),
    transfer: refuseTransfer(view, "a lease is taken by whoever asks for it first"),
    explain: Effect.flatMap(node.leadership, ({ term }) =>
      node.query((state, nowMillis) => explainLease(state, nowMillis, term))
    )
  })
})

/** Wraps a store so that a takeover succeeds only with an epoch above `floor`, and asks for the time of day in ms. */
const withEpochsAbove = (store: LeaseStore["Service"], floor: number): LeaseStore["Service"] => ({
  ...store,
  takeOver: (name, claim) => takeOverAbove(store, floor, name, claim)
})

const takeOverAbove = Effect.fnUntraced(function* (
  store: LeaseStore["Service"],
  floor: number,
  name: string,
  first: TakeOver
) {
  const { holder } = first
  const epochMin = Math.max(first.epochMin, floor + 1, Math.floor(yield* Clock.currentTimeMillis))
  let { from } = first
  for (;;) {
    const epoch = yield* store.takeOver(name, { ...first, from, epochMin, epochsAbove: floor })
    if (epoch === undefined || epoch > floor) return epoch
    // The store chooses epochs itself, and each takeover raises them.
    from = yield* store.read(name)
    if (from?.holder !== holder) return undefined
  }
})

const hasNoClaim = ({ pending }: ContenderState): boolean => pending?.call._tag !== "TakeOver"

const vacancyMillis = ({ role }: ContenderState): number => (role._tag === "Holding" ? (role.vacancyMillis ?? 0) : 0)

/** Identifies this run of the node. It has 53 random bits, so that two runs never share a name. */
const randomRun = Effect.map(Random.nextInt, (bits) => Math.abs(bits).toString(36))

/**
 * The store for a contender that can stand aside. It then leaves a free lease to the others for a quarter of `lease`,
 * in which each reads it several times.
 */
const withStandAside = (
  store: LeaseStore["Service"],
  lease: Duration.Duration
): {
  readonly store: LeaseStore["Service"]
  readonly standAside: (aside: boolean) => Effect.Effect<void>
} => {
  let isAside = false
  let free: { readonly epoch: number; readonly sinceMillis: number } | undefined
  const takeOver: LeaseStore["Service"]["takeOver"] = Effect.fnUntraced(function* (name, claim) {
    if (isAside) {
      const nowMillis = yield* monotonicMillis
      if (free?.epoch !== (claim.from?.epoch ?? 0)) free = { epoch: claim.from?.epoch ?? 0, sinceMillis: nowMillis }
      if (nowMillis - free.sinceMillis < Duration.toMillis(lease) / 4) return undefined
    }
    return yield* store.takeOver(name, claim)
  })
  return { store: { ...store, takeOver }, standAside: (aside) => Effect.sync(() => void (isAside = aside)) }
}
