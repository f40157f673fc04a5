/**
 * Lets every node run the same election layer, whether it votes or not.
 *
 * Say that a, b and c vote, and d joins to take load. Votes travel only between voters, so the election's own rules
 * would never tell d who leads. Worse, d would count itself as a fourth voter, and all nodes would warn of different
 * settings. So d asks the voters instead, and each voter answers. d still announces its settings, because a follower
 * with another list of voters may see another leader.
 *
 * A voter's handlers are only defaults: a program that calls `answerFollowers` or `makeClusterLeader` itself takes them
 * over.
 */
import { type Heartbeats, Membership, PeerCalls } from "@coterie/membership"
import { Duration, Effect, Scope } from "effect"

import type { Election } from "../../Election.ts"
import { explainCall } from "../../leadership/clusterLeader.ts"
import { watchConfigs } from "../../leadership/configPiggyback.ts"
import { answerFollowers } from "./answerFollowers.ts"
import { makeFollower } from "./FollowedElection.ts"

/** What a follower must know of the strategy. */
interface Strategy {
  /** The settings that the voters announce. */
  readonly config: string
  readonly failOver: Duration.Duration
}

/**
 * Runs `vote` on a voter, and follows the voters on any other node. Following needs the `peers` of the heartbeats:
 * without them, every node votes.
 */
export const voteOrFollow = Effect.fnUntraced(function* <E, R>(
  heartbeats: Heartbeats["Service"],
  vote: Effect.Effect<Election["Service"], E, R>,
  { config, failOver }: Strategy
) {
  const { configured: voters, peers, self } = heartbeats
  if (peers === undefined) return yield* vote
  const votes = voters.length === 0 || voters.includes(self)
  // Opened first, so that followers still hear of the handover when a leader closes.
  const answering = yield* Scope.fork(yield* Effect.scope)
  const follow = makeFollower({
    voters,
    interval: Duration.millis(heartbeats.intervalMillis),
    deadAfter: Duration.millis(heartbeats.deadAfterMillis)
  }).pipe(
    Effect.provideService(Membership, peers.membership),
    Effect.provideService(PeerCalls, peers.calls),
    Effect.tap(watchConfigs(heartbeats, config))
  )
  const election: Election["Service"] = votes ? yield* vote : { ...(yield* follow), failOver }

  const calls = { ...peers.calls, answer: peers.calls.answerByDefault }
  yield* Scope.provide(answerFollowers(election, calls, votes), answering)
  if (votes)
    yield* Scope.provide(
      explainCall.serve(calls, () => election.explain),
      answering
    )
  return election
})
