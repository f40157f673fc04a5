/**
 * `Election` by leased votes. The live member with the smallest id leads while a majority grants it their votes, and
 * two members never lead at once.
 *
 * It is safe under partitions, pauses, crashes, and clock drift up to `drift`. The term is the epoch. It increases and
 * belongs to only one leader, so it is a fencing token. It also increases under the same leader after another node's
 * failed bid; work then restarts with the new token. The rules are in `core/leasedQuorum.ts`.
 *
 * The wall clock is only a floor for terms, so that they rise also if the state is lost. A handover takes three round
 * trips and two disk writes.
 */
import type { NodeId } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { checkOptions } from "@coterie/membership/internal/options"
import { Duration, Effect, Layer, Option, Scope, Stream } from "effect"

import { quorumSize } from "../../core/quorumSize.ts"
import { Election, TransferRefused } from "../../Election.ts"
import { ChangingVoters, type ListedVoters } from "../../leadership/ChangingVoters.ts"
import { inSeconds } from "../../leadership/core/clockTerm.ts"
import { keepPolling } from "../../leadership/keepPolling.ts"
import type { EarlierGrants, RunningGrants } from "../../leadership/LeaderLease.ts"
import { makeLeadershipNews } from "../../leadership/leadershipNews.ts"
import { preferWorkers } from "../../leadership/preferWorkers.ts"
import { stepDownAtClose, mustLead, uninterrupted } from "../../leadership/resign.ts"
import { leaderWorkOn } from "../../leadership/whileLeader.ts"
import { voteOrFollow } from "../followed/voteOrFollow.ts"
import { areHoldersStored, earlierHolders } from "./core/holderRecord.ts"
import { transferRefusal } from "./core/leasedQuorumHindrance.ts"
import { explainLeasedQuorum } from "./core/leasedQuorumReasons.ts"
import {
  configOf,
  continuedEpoch,
  earlierLasting,
  isLastingStored,
  isLeader,
  type LeasedQuorumState,
  leaseLeftMillis,
  liveMembers
} from "./core/leasedQuorumState.ts"
import { makeLeasedQuorumNode } from "./leasedQuorumNode.ts"
import {
  failOverOf,
  LeasedQuorumOptions,
  type LeasedQuorumOptionsInput,
  outlastsRound,
  timingOf
} from "./LeasedQuorumOptions.ts"
import { type LeaseHandlers, LeaseTransport } from "./LeaseTransport.ts"
import { PromiseStore, type PromiseStoreFailed } from "./PromiseStore.ts"
import { withStopRecord } from "./stopRecord.ts"

/** Elects the live member with the smallest id that gets a majority of the votes. The term is a fencing token. */
export const LeasedQuorumElection = {
  /**
   * Takes part in the election until its scope closes. A leader then hands over, which takes as long as running work
   * takes to stop, and at most `lease`. Fails with `PromiseStoreFailed` if the stored promise cannot be read, because
   * voting without it could elect two leaders. A cluster's first election needs all voters. On a node that is not among
   * them, it only learns who leads. An invalid option is a defect (`OptionInvalid`), and so is a list of voters that
   * could elect a second leader beside the last one.
   */
  layer: (
    options: LeasedQuorumOptionsInput = {}
  ): Layer.Layer<Election, PromiseStoreFailed, LeaseTransport | PromiseStore> =>
    Layer.effect(Election, Effect.flatMap(checkOptions("LeasedQuorumElection", LeasedQuorumOptions, options), takePart))
}

type Node = Effect.Success<ReturnType<typeof makeLeasedQuorumNode>>

/**
 * A closing node gives no vote, because it cannot renew one. Suppose that a hands over to b while c has just restarted,
 * and may not vote yet. With a's last vote, b would begin its work and lose the lead within one lease, with no chance
 * to stop in order. Shards that it was moving would then have no owner until their leases had expired.
 */
const handlersOf = (node: Node, isClosing: () => boolean): LeaseHandlers => ({
  onRound: node.offer({ _tag: "Beat" }),
  onMessage: (from, message) =>
    isClosing() && message._tag === "Request" && message.kind !== "query"
      ? Effect.void
      : node.offer({ _tag: "Received", from, message }),
  get config() {
    return node.config()
  },
  // It comes with every beat and every reply.
  onConfig: (from, config) =>
    Effect.suspend(() => (node.isOldNews(config) ? Effect.void : node.offer({ _tag: "ConfigHeard", from, config }))),
  onDeath: (proof) => node.offer({ _tag: "Died", proof })
})

/** A voter may have missed the last `lastingMillis`, so only the absence of any record is certain. */
const readGrants = (node: Node, term: number) =>
  node.query((state): EarlierGrants | undefined => {
    const earlier = earlierLasting(term)(state)
    return (
      earlier && {
        smallTerm: earlier.isNone ? 0 : undefined,
        lasting: Duration.millis(earlier.millis),
        isComplete: earlier.isNone,
        holders: earlierHolders(state, term)
      }
    )
  })

/** Waits until a quorum has stored the record, or the term is over. */
const recordGrants = Effect.fnUntraced(function* (node: Node, term: number, { holders, lasting }: RunningGrants) {
  const lastingMillis = Duration.toMillis(lasting)
  yield* node.apply({ _tag: "Grants", lastingMillis, holders })
  const isStored = (state: LeasedQuorumState) =>
    isLastingStored(state, term, lastingMillis) && areHoldersStored(state, term)
  yield* node.until((state) => isStored(state) || state.role._tag !== "Holder" || state.role.epoch !== term)
  return (yield* node.query(isStored)) || undefined
})

/** Gives the node each later list of voters, until the scope closes. */
const followVoters = Effect.fnUntraced(function* (node: Node) {
  const voters = yield* Effect.serviceOption(ChangingVoters)
  if (Option.isNone(voters)) return
  yield* voters.value.changes.pipe(
    Stream.filter((listed) => listed !== undefined),
    Stream.runForEach(({ ids, version }) => node.apply({ _tag: "Relisted", members: ids, listVersion: version })),
    keepRunning("election"),
    Effect.forkScoped
  )
})

const takePart = Effect.fnUntraced(function* (options: typeof LeasedQuorumOptions.Type) {
  const { shardCounts } = yield* PromiseStore
  const election = { ...(yield* takeRole(options)), shardCounts }
  const membership = (yield* LeaseTransport).heartbeats?.peers?.membership
  return membership === undefined ? election : yield* preferWorkers(election, membership)
})

const takeRole = Effect.fnUntraced(function* (options: typeof LeasedQuorumOptions.Type) {
  const transport = yield* LeaseTransport
  yield* outlastsRound(options, transport)
  // With `ChangingVoters`, the configured list does not tell who votes, so the caller chooses each node's role.
  if (transport.heartbeats === undefined || Option.isSome(yield* Effect.serviceOption(ChangingVoters)))
    return yield* vote(options)
  return yield* voteOrFollow(transport.heartbeats, vote(options), {
    config: configOf(transport.members, timingOf(options, transport)),
    failOver: failOverOf(options, transport)
  })
})

const vote = Effect.fnUntraced(function* (options: typeof LeasedQuorumOptions.Type) {
  const transport = yield* LeaseTransport
  const { self } = transport
  // Outlives the handover at the end, which needs the node to go on renewing.
  const scope = yield* Scope.fork(yield* Effect.scope)
  const { announce, changes, first, until } = yield* makeLeadershipNews
  const work = leaderWorkOn(self, first, {
    remaining: (term): Effect.Effect<Duration.Duration> =>
      Effect.map(node.query(leaseLeftMillis(term)), Duration.millis),
    termIsFencingToken: true,
    continues: (term): Effect.Effect<number | undefined> => node.query(continuedEpoch(term)),
    smallTerm: (term) => Effect.succeed(inSeconds(term)),
    grants: {
      earlier: (term): Effect.Effect<EarlierGrants | undefined> => readGrants(node, term),
      record: (term, running): Effect.Effect<true | undefined> => recordGrants(node, term, running)
    },
    voters: (term): ListedVoters | undefined => node.votersOf(term)
  })
  const { stopRecord, store } = yield* withStopRecord(yield* PromiseStore)
  const node = yield* makeLeasedQuorumNode(timingOf(options, transport), {
    announce,
    // In a fiber of the node: work that resigns is itself interrupted, and must not take the handover with it.
    stopWork: (stopped) => Effect.asVoid(Effect.forkIn(work.afterWork(stopped), scope))
  }).pipe(Effect.provideService(PromiseStore, store), Scope.provide(scope))
  let isClosing = false
  const handlers = handlersOf(node, () => isClosing)
  yield* Effect.andThen(followVoters(node), transport.attach(handlers)).pipe(Scope.provide(scope))
  // A lone voter that has stepped down would bid again at once, and then end without a release.
  const poll = Effect.flatMap(
    node.query(({ role }) => isClosing && role._tag === "Follower"),
    (isDone) => (isDone ? Effect.void : node.poll)
  )
  yield* Effect.forkIn(keepPolling({ ...node, poll }, options.poll), scope)

  const view = { self, isLeader: node.query(isLeader), leadership: node.leadership }
  const stepDown = (to: NodeId | undefined) =>
    Effect.andThen(node.apply({ _tag: "StepDown", to }), until(node.query(({ role }) => role._tag !== "Holder")))
  const resign = Effect.andThen(mustLead(view), stepDown(undefined))
  yield* stepDownAtClose(resign, { scope, leadership: view.leadership, announce, within: options.lease })
  // Finalizers run in reverse order, so this comes before the step-down.
  yield* Effect.addFinalizer(() => Effect.sync(() => void (isClosing = true)))

  return Election.of({
    ...view,
    quorum: node.query((state, nowMillis) => {
      const alive = liveMembers(state, nowMillis).length
      const needed = quorumSize(state.members.length)
      return { alive, needed, present: alive >= needed }
    }),
    termsFence: true,
    failOver: failOverOf(options, transport),
    survivesRestarts: store.survivesRestarts ?? false,
    isLocal: (yield* node.query(({ members }) => members.length)) === 1,
    stopRecord,
    untilVoted: node.until(({ acceptor }) => acceptor.promised > 0),
    changes,
    whileLeader: work.whileLeader,
    resign: resign.pipe(uninterrupted(scope), Effect.withSpan("LeasedQuorumElection.resign")),
    transfer: Effect.fn("LeasedQuorumElection.transfer")(function* (to) {
      yield* mustLead(view)
      const refusal = yield* node.query((state, nowMillis) => transferRefusal(state, to, nowMillis))
      if (refusal !== undefined) return yield* new TransferRefused({ node: self, to, ...refusal })
      yield* stepDown(to)
    }, uninterrupted(scope)),
    standAside: (aside) => node.apply({ _tag: "StandAside", aside }),
    explain: Effect.flatMap(node.leadership, ({ term }) =>
      node.query((state, nowMillis) => explainLeasedQuorum(state, nowMillis, term))
    )
  })
})
