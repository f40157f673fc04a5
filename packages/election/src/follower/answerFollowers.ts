/** How voters serve nodes without a vote: they answer who leads, and send a hint when the leader changes. */
import { NodeId, type PeerCalls } from "@coterie/membership"
import { makeChangeHints } from "@coterie/membership/changeHints"
import { Effect, Schema, Stream } from "effect"

import type { Election } from "../Election.ts"

/** The call by which a follower asks a voter. */
export const leadershipCall = "leader.now"

/** The call by which a voter makes a follower ask again. */
export const hintCall = "leader.changed"

/** What a voter knows of leadership. */
export const Now = Schema.Struct({
  leader: Schema.NullOr(NodeId),
  term: Schema.Int.check(Schema.isGreaterThanOrEqualTo(0)),
  quorum: Schema.Struct({ alive: Schema.Int, needed: Schema.Int, present: Schema.Boolean }),
  /** The voter sends a hint at the next change. Voters of earlier releases send none. */
  hints: Schema.optionalKey(Schema.Boolean)
})
/** What a voter knows of leadership. */
export type Now = typeof Now.Type

/** The answer of a node that has no vote either. */
export const noVote = "noVote"

/** Tells followers who leads, or that this node follows too, until the scope closes. */
export const answerFollowers = Effect.fnUntraced(function* (
  election: Election["Service"],
  calls: PeerCalls["Service"],
  votes: boolean
) {
  if (!votes) return yield* calls.answer(leadershipCall, () => Effect.succeed(noVote))
  const hints = yield* makeChangeHints(calls, hintCall)
  yield* Effect.forkScoped(Stream.runForEach(election.changes, () => hints.send))
  yield* calls.answer(
    leadershipCall,
    Effect.fnUntraced(function* (from) {
      const isPromised = hints.promise(from)
      const { leader = null, term } = yield* election.leadership
      return { leader, term, quorum: { ...(yield* election.quorum) }, hints: isPromised }
    })
  )
})
