/** The election on a non-voting node, which asks the voters who leads and never leads itself. */
import { Membership, monotonicMillis, type NodeId, type PeerCall, PeerCalls } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { checkOptions, Time } from "@coterie/membership/internal/options"
import { Duration, Effect, Layer, Option, Schedule, Schema, Stream, SubscriptionRef } from "effect"

import { quorumSize } from "../../core/quorumSize.ts"
import { Election, type Leadership, NotLeading, type Quorum } from "../../Election.ts"
import { explainCall } from "../../leadership/clusterLeader.ts"
import { reportDeaths } from "../../leadership/deathNotices.ts"
import type { LeadershipExplanation } from "../../leadership/LeadershipExplanation.ts"
import { hintCall, leadershipCall, noVote } from "./answerFollowers.ts"
import { answerAfterReset, bestAnswer, quietMillis, isSure, restMillis, type VoterAnswer } from "./core/following.ts"

/** Options of `FollowedElection`, such as the voters to ask. */
export interface FollowOptions {
  readonly voters: ReadonlyArray<NodeId>
  /** The time between two polls, and the timeout of each. It grows when many nodes poll, and while nothing changes. */
  readonly interval: Duration.Duration
  /** How long all voters may be unreachable before this node knows no leader. */
  readonly deadAfter: Duration.Duration
}

const Options = Schema.Struct({
  voters: Schema.Array(Schema.String),
  interval: Time,
  deadAfter: Time
})

/**
 * Provides `Election` for a node that has no vote, and only learns from the voters who leads. `LeasedQuorumElection`
 * does this by itself on such a node.
 */
export const FollowedElection = {
  /** Follows the election until its scope closes. `whileLeader` never starts its work. */
  layer: (options: FollowOptions): Layer.Layer<Election, never, Membership | PeerCalls> =>
    Layer.effect(Election, Effect.flatMap(checkOptions("FollowedElection", Options, options), makeFollower))
}

/** What a node without a vote was told last. */
interface Told {
  readonly leadership: Leadership
  readonly quorum: Quorum
}

export const makeFollower = Effect.fnUntraced(function* (options: FollowOptions) {
  const membership = yield* Membership
  const { self } = membership
  const told = yield* SubscriptionRef.make<Told>({
    leadership: { leader: undefined, term: 0 },
    quorum: noQuorum(options)
  })
  const leadership = Effect.map(SubscriptionRef.get(told), (now) => now.leadership)
  const calls = yield* PeerCalls
  const askVoters = makeAskVoters(options, calls)
  yield* reportDeaths(calls, () => options.voters)
  yield* follow(options, { membership, told, askVoters })

  const notLeading = Effect.flatMap(leadership, ({ leader }) => Effect.fail(new NotLeading({ node: self, leader })))
  return Election.of({
    self,
    leadership,
    isLeader: Effect.succeed(false),
    termsFence: true,
    quorum: Effect.map(SubscriptionRef.get(told), ({ quorum }) => quorum),
    changes: Stream.changesWith(
      Stream.map(SubscriptionRef.changes(told), (now) => now.leadership),
      (one, other) => one.leader === other.leader && one.term === other.term
    ),
    whileLeader: () => Effect.never,
    resign: notLeading,
    transfer: () => notLeading,
    explain: Effect.gen(function* () {
      const { leader } = yield* leadership
      const [explained] = yield* askVoters(explainCall, { first: leader, isEnough: () => true })
      return explained ?? unexplained(self, options, yield* leadership)
    })
  })
})

const noQuorum = ({ voters }: FollowOptions): Quorum => ({
  alive: 0,
  needed: quorumSize(voters.length),
  present: false
})

interface Following {
  readonly membership: Membership["Service"]
  readonly told: SubscriptionRef.SubscriptionRef<Told>
  readonly askVoters: ReturnType<typeof makeAskVoters>
}

/**
 * Asks round after round, and forgets the leader when nobody has answered for long, also in the middle of a round,
 * until the scope closes.
 */
const follow = Effect.fnUntraced(function* (
  options: FollowOptions,
  { askVoters, membership: { members, self }, told }: Following
) {
  const { deadAfter, interval } = options
  const warnNoVoters = makeWarnNoVoters(self, options)
  /** Start of the first round that no voter has answered. Pauses between answered rounds don't count. */
  let unansweredSinceMillis: number | undefined
  const quiet = yield* makeQuietPeriod
  const onceItLasts = makeOnceItLasts(deadAfter)

  const poll = Effect.gen(function* () {
    const nowMillis = yield* monotonicMillis
    if (quiet.lasts(nowMillis)) return
    const noteAnswer = quiet.ask(nowMillis)
    unansweredSinceMillis ??= nowMillis
    const { leader, term } = (yield* SubscriptionRef.get(told)).leadership
    // A response with a smaller term is out of date, unless a majority has given only such for `deadAfter`.
    const isCurrent = (said: VoterAnswer) => said.term >= term
    const answers = yield* askVoters(leadershipCall, {
      // The leader knows best, but routine questions are shared among all voters.
      first: quiet.isUnbroken() ? undefined : leader,
      isEnough: (said) => said !== noVote && isCurrent(said) && isSure(said)
    })
    const known = answers.filter((said) => said !== noVote)
    yield* warnNoVoters(answers.length - known.length)
    const current = bestAnswer(known.filter(isCurrent))
    const older = current === undefined ? answerAfterReset(known, options.voters) : undefined
    const afterReset = onceItLasts(older, nowMillis)
    const now = current ?? afterReset
    if (now === undefined) return
    unansweredSinceMillis = undefined
    noteAnswer(quietMillis(now, options.voters, yield* members))
    const leadership = {
      leader: now.leader ?? undefined,
      term: now === current ? Math.max(term, now.term) : now.term
    }
    yield* SubscriptionRef.set(told, { quorum: now.quorum, leadership })
  })
  const pause = Effect.map(members, (all) => restMillis(Duration.toMillis(interval), all))
  yield* poll.pipe(
    Effect.andThen(Effect.flatMap(pause, Effect.sleep)),
    Effect.forever,
    keepRunning("election"),
    Effect.forkScoped
  )

  const forgetWhenUnanswered = Effect.gen(function* () {
    const unansweredMillis = (yield* monotonicMillis) - (unansweredSinceMillis ?? Infinity)
    if (unansweredMillis < Duration.toMillis(deadAfter)) return
    yield* SubscriptionRef.update(told, ({ leadership: { term } }) => ({
      quorum: noQuorum(options),
      leadership: { leader: undefined, term }
    }))
  })
  yield* Effect.forkScoped(Effect.repeat(forgetWhenUnanswered, Schedule.spaced(interval)))
})

/** Passes a round's answer on only if every round has had one for this long. */
const makeOnceItLasts = (duration: Duration.Duration) => {
  let sinceMillis: number | undefined
  return (answer: VoterAnswer | undefined, nowMillis: number): VoterAnswer | undefined => {
    sinceMillis = answer === undefined ? undefined : (sinceMillis ?? nowMillis)
    return nowMillis - (sinceMillis ?? nowMillis) >= Duration.toMillis(duration) ? answer : undefined
  }
}

/**
 * Spares the voters questions while all of them live and the last answer promised a hint. The hint ends the quiet
 * period. So does any change of membership, because a voter that is dead or cut off sends no hint.
 */
const makeQuietPeriod = Effect.gen(function* () {
  let quiet = { untilMillis: -Infinity }
  const end = Effect.sync(() => void (quiet = { untilMillis: -Infinity }))
  yield* hintCall.serve(yield* PeerCalls, () => end)
  yield* (yield* Membership).changes.pipe(
    Stream.runForEach(() => end),
    keepRunning("election"),
    Effect.forkScoped({ startImmediately: true })
  )
  return {
    lasts: (nowMillis: number): boolean => nowMillis < quiet.untilMillis,
    /** Whether nothing has happened since the last quiet period began. */
    isUnbroken: (): boolean => quiet.untilMillis > -Infinity,
    /**
     * Starts a question; pass the quiet period that its answer allows to the returned function. If a hint comes first,
     * the answer starts no quiet period.
     */
    ask: (nowMillis: number) => {
      const asked = quiet
      return (millis: number | undefined): void => {
        asked.untilMillis = millis === undefined ? -Infinity : nowMillis + millis
      }
    }
  }
})

/** Says once that nobody votes, until somebody does again. */
const makeWarnNoVoters = (self: NodeId, { voters }: FollowOptions) => {
  let isWarned = false
  return Effect.fnUntraced(function* (withoutVote: number) {
    const nobodyVotes = withoutVote === voters.length
    const isNews = nobodyVotes && !isWarned
    isWarned = nobodyVotes
    if (!isNews) return
    yield* Effect.logWarning(
      "there are no voters: each node of membership.peers says that it is not in its own list; with SWIM list all voters, also the node itself, the same on every node",
      { event: "election.no_voters", node: self, voters }
    )
  })
}

/** Asks voter after voter, beginning with `first`, and returns what could be read up to the first answer that is enough. */
const makeAskVoters = ({ interval, voters }: FollowOptions, calls: PeerCalls["Service"]) => {
  let offset = 0
  return Effect.fnUntraced(function* <A>(
    { call }: PeerCall<void, A>,
    { first, isEnough }: { readonly first: NodeId | undefined; readonly isEnough: (answer: A) => boolean }
  ) {
    offset = (offset + 1) % Math.max(1, voters.length)
    const rotated = [...voters.slice(offset), ...voters.slice(0, offset)]
    const order = first === undefined ? rotated : [first, ...rotated.filter((id) => id !== first)]
    const answers: Array<A> = []
    for (const voter of order) {
      const answer = yield* Effect.option(call(calls, voter, undefined, { timeout: interval }))
      if (Option.isNone(answer)) continue
      answers.push(answer.value)
      if (isEnough(answer.value)) break
    }
    return answers
  })
}

/** Nobody who knows answers. */
const unexplained = (self: NodeId, { voters }: FollowOptions, { leader, term }: Leadership): LeadershipExplanation => ({
  strategy: "leasedQuorum",
  self,
  ...(leader === undefined ? {} : { leader }),
  term,
  rule: "noQuorum",
  members: voters.map((id) => ({ id, reason: "dead", detail: `did not answer ${self}, which has no vote` }))
})
