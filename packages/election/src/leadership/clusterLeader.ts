/**
 * Transfers and explains the agents' leadership from any node, by forwarding the request to the leader.
 *
 * Only the leader can step down, and only the leader knows who votes for it and how long its lease lasts.
 */
import { NodeId, PeerCall, type PeerCalls } from "@coterie/membership"
import { Duration, Effect, Option, Schema } from "effect"

import { type Election, NotLeading, TransferRefused } from "../Election.ts"
import { askLeader, NoLeader } from "./askLeader.ts"
import { LeadershipExplanation } from "./LeadershipExplanation.ts"

/** A leader was asked to hand leadership over. */
export const LeaderHandOver = Schema.Struct({
  from: NodeId,
  to: NodeId,
  /** The term that ends. The next leader has a later one. */
  term: Schema.Int,
  /**
   * Whether the old leader has released its lease. False while its work is still stopping; it releases the lease after
   * that.
   */
  released: Schema.Boolean
})
/** A leader was asked to hand leadership over. */
export type LeaderHandOver = typeof LeaderHandOver.Type

/** An explanation of who leads, and the node that gave it. */
export interface ExplainedLeadership {
  readonly servedBy: NodeId
  /** Why the leader did not answer. Set only when this node answered in its place. */
  readonly leaderSilence?: string
  readonly explanation: LeadershipExplanation
}

/** Requests about the agents' leadership, which any node accepts. */
export interface ClusterLeader {
  /**
   * Makes the leader transfer leadership to a member. Returns when the leader has stepped down, or after 3 s if its
   * work is still stopping. Fails with `TransferRefused` when the leader keeps leading. Fails with `NoLeader` when
   * there is none or it did not answer; in the latter case the outcome is unknown.
   */
  transfer(to: NodeId): Effect.Effect<LeaderHandOver, NoLeader | TransferRefused>
  /** Why the leader leads: the leader's own explanation, or this node's view when the leader does not answer. */
  readonly explain: Effect.Effect<ExplainedLeadership>
}

/** How long the answer to a transfer waits for the leader's work to stop. */
const releaseTimeout = Duration.seconds(3)

const transferCall = PeerCall.make({
  name: "leader.transfer",
  request: Schema.Struct({ to: NodeId }),
  reply: LeaderHandOver,
  error: Schema.Union([NotLeading, TransferRefused, NoLeader]),
  timeout: Duration.sum(releaseTimeout, Duration.seconds(1))
})

/** Asks a node for its explanation. */
export const explainCall = PeerCall.make({ name: "leader.explain", reply: LeadershipExplanation })

/**
 * Makes a `ClusterLeader`, and serves the peers' requests until the scope closes. A node without a vote serves no
 * explanations, as it would have to ask a voter itself.
 */
export const makeClusterLeader = Effect.fnUntraced(function* (
  election: Election["Service"],
  calls: PeerCalls["Service"],
  votes: boolean | (() => boolean)
) {
  const { self } = election

  const transferHere = Effect.fnUntraced(function* ({ to }: { readonly to: NodeId }) {
    const { term } = yield* election.leadership
    const released = Option.isSome(yield* Effect.timeoutOption(election.transfer(to), releaseTimeout))
    yield* Effect.logInfo("a leadership transfer was requested", {
      event: "leader.transfer",
      to,
      term,
      released
    })
    return { from: self, to, term, released } satisfies LeaderHandOver
  })
  yield* transferCall.serve(calls, transferHere, () =>
    Effect.fail(new NoLeader({ detail: `${self} did not understand whom to hand leadership to` }))
  )
  if (votes !== false)
    yield* explainCall.serve(calls, () =>
      votes === true || votes() ? election.explain : Effect.die(`${self} has no vote`)
    )

  const transfer = askLeader(transferCall, { election, calls, here: transferHere })
  const explain = askLeader(explainCall, { election, calls, here: () => election.explain })
  const explainHere = Effect.map(election.explain, (explanation): ExplainedLeadership => ({
    servedBy: self,
    explanation
  }))

  return {
    transfer: Effect.fn("ClusterLeader.transfer")(
      (to) => transfer({ to }),
      Effect.catchTag("NotLeading", ({ message }) => Effect.fail(new NoLeader({ detail: message })))
    ),
    explain: Effect.gen(function* () {
      if ((yield* election.leadership).leader === undefined) return yield* explainHere
      return yield* Effect.matchEffect(explain(), {
        onSuccess: (explanation) => Effect.succeed({ servedBy: explanation.self, explanation }),
        onFailure: ({ detail }) => Effect.map(explainHere, (here) => ({ ...here, leaderSilence: detail }))
      })
    }).pipe(Effect.withSpan("ClusterLeader.explain"))
  } satisfies ClusterLeader
})
