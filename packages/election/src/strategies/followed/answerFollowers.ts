/** How voters serve nodes without a vote: they answer who leads, and send a hint when the leader changes. */
import { NodeId, PeerCall, type PeerCalls } from "@coterie/membership"
import { makeChangeHints } from "@coterie/membership/internal/changeHints"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Effect, Schema, Stream } from "effect"

import type { Election } from "../../Election.ts"

/** What a voter knows of leadership. */
const Now = Schema.Struct({
  leader: Schema.NullOr(NodeId),
  term: Schema.Int.check(Schema.isGreaterThanOrEqualTo(0)),
  quorum: Schema.Struct({ alive: Schema.Int, needed: Schema.Int, present: Schema.Boolean }),
  /** The voter sends a hint at the next change. */
  hints: Schema.optionalKey(Schema.Boolean)
})

/** The answer of a node that has no vote either. */
export const noVote = "noVote"

/** A follower asks a voter who leads. */
export const leadershipCall = PeerCall.make({
  name: "leader.now",
  reply: Schema.Union([Now, Schema.Literal(noVote)])
})

/** A voter makes a follower ask again. */
export const hintCall = PeerCall.make({ name: "leader.changed" })

/**
 * Tells followers who leads, or that this node follows too, until the scope closes. `votes` is a function where it may
 * change.
 */
export const answerFollowers = Effect.fnUntraced(function* (
  election: Election["Service"],
  calls: PeerCalls["Service"],
  votes: boolean | (() => boolean)
) {
  if (votes === false) return yield* leadershipCall.serve(calls, () => Effect.succeed(noVote))
  const hints = yield* makeChangeHints(calls, hintCall.name)
  yield* election.changes.pipe(
    Stream.runForEach(() => hints.send),
    keepRunning("election"),
    Effect.forkScoped
  )
  yield* leadershipCall.serve(
    calls,
    Effect.fnUntraced(function* (_, from) {
      if (votes !== true && !votes()) return noVote
      const isPromised = hints.promise(from)
      const { leader = null, term } = yield* election.leadership
      return { leader, term, quorum: yield* election.quorum, hints: isPromised }
    })
  )
})
