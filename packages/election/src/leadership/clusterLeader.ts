/**
 * Transfers and explains the agents' leadership from any node, by forwarding the request to the leader.
 *
 * Only the leader can step down, and only the leader knows who votes for it and how long its lease lasts.
 */
import { type CallFailed, NodeId, type PeerCalls } from "@coterie/membership"
import { Duration, Effect, Option, Schema } from "effect"

import { type Election, NotLeading, TransferRefused } from "../Election.ts"
import { LeadershipExplanation } from "../LeadershipExplanation.ts"

/** A leader was asked to hand leadership over. */
export const LeaderHandOver = Schema.Struct({
  from: NodeId,
  to: NodeId,
  /** The term that ends. The next leader has a later one. */
  term: Schema.Int,
  /** Whether the old leader has released its lease. False while its work is still stopping; it releases the lease after that. */
  released: Schema.Boolean
})
/** A leader was asked to hand leadership over. */
export type LeaderHandOver = typeof LeaderHandOver.Type

/** No leader is known, or the leader has just stepped down. Try again soon. */
export class NoLeader extends Schema.TaggedError<NoLeader>()("NoLeader", { detail: Schema.String }) {
  override get message(): string {
    return this.detail
  }
}

/** An explanation, and who gave it. */
export interface ExplainedLeadership {
  readonly servedBy: NodeId
  /** Why the leader did not answer. Set only when this node answered in its place. */
  readonly leaderSilence?: string
  readonly explanation: LeadershipExplanation
}

/** Requests about the agents' leadership, which any node accepts. */
export interface ClusterLeader {
  /**
   * Makes the leader transfer leadership to a member. Returns when the leader has stepped down, or after 3 s if its work is still stopping. Fails
   * with `TransferRefused` when the leader keeps leading. Fails with `NoLeader` when there is none or it did not answer; in the latter case the
   * outcome is unknown.
   */
  transfer(to: NodeId): Effect.Effect<LeaderHandOver, NoLeader | TransferRefused>
  /** Why the leader leads: the leader's own explanation, or this node's view when the leader does not answer. */
  readonly explain: Effect.Effect<ExplainedLeadership>
}

/** How long the answer to a transfer waits for the leader's work to stop. */
const releaseTimeout = Duration.seconds(3)
/** Time for a question to the leader and its answer. */
const answerTimeout = Duration.seconds(1)

const transferCall = "leader.transfer"
/** Name of the call that asks a node for its explanation. */
export const explainCall = "leader.explain"
const Wanted = Schema.toCodecJson(Schema.Struct({ to: NodeId }))
const Transferred = Schema.toCodecJson(
  Schema.Result(LeaderHandOver, Schema.Union([NotLeading, TransferRefused, NoLeader]))
)
const Explained = Schema.toCodecJson(LeadershipExplanation)

/** Serves peers until the scope closes. A node without a vote serves no explanations, as it would have to ask a voter itself. */
export const makeClusterLeader = Effect.fnUntraced(function* (
  election: Election["Service"],
  calls: PeerCalls["Service"],
  votes: boolean
) {
  const { self } = election

  const transfer = transferHere(election)
  yield* answerTransfers(election, calls, transfer)
  if (votes) yield* answerExplanations(election, calls)

  const requestTransfer = (leader: NodeId, to: NodeId) =>
    calls
      .call(leader, {
        name: transferCall,
        payload: { to },
        timeout: Duration.sum(releaseTimeout, answerTimeout)
      })
      .pipe(
        Effect.flatMap(Schema.decodeUnknownEffect(Transferred)),
        Effect.mapError((error) => unanswered(leader, error)),
        Effect.flatMap(Effect.fromResult)
      )

  const explainHere = Effect.map(election.explain, (explanation): ExplainedLeadership => ({
    servedBy: self,
    explanation
  }))

  return {
    transfer: Effect.fn("ClusterLeader.transfer")(
      function* (to) {
        const { leader } = yield* election.leadership
        if (leader === undefined) return yield* new NoLeader({ detail: `${self} knows of no leader` })
        return yield* leader === self ? transfer(to) : requestTransfer(leader, to)
      },
      Effect.catchTag("NotLeading", ({ message }) => Effect.fail(new NoLeader({ detail: message })))
    ),
    explain: Effect.gen(function* () {
      const { leader } = yield* election.leadership
      if (leader === undefined || leader === self) return yield* explainHere
      return yield* calls.call(leader, { name: explainCall, payload: null, timeout: answerTimeout }).pipe(
        Effect.flatMap(Schema.decodeUnknownEffect(Explained)),
        Effect.map((explanation): ExplainedLeadership => ({ servedBy: leader, explanation })),
        Effect.catch((error) =>
          Effect.map(explainHere, (here) => ({ ...here, leaderSilence: unanswered(leader, error).detail }))
        )
      )
    }).pipe(Effect.withSpan("ClusterLeader.explain"))
  } satisfies ClusterLeader
})

/** Transfers leadership if this node leads; fails otherwise. */
const transferHere = (election: Election["Service"]) =>
  Effect.fnUntraced(function* (to: NodeId) {
    const { term } = yield* election.leadership
    const released = Option.isSome(yield* Effect.timeoutOption(election.transfer(to), releaseTimeout))
    yield* Effect.logInfo("leadership was asked to move", { event: "leader.transfer", to, term, released })
    return { from: election.self, to, term, released } satisfies LeaderHandOver
  })

const answerTransfers = (
  { self }: Election["Service"],
  calls: PeerCalls["Service"],
  transfer: ReturnType<typeof transferHere>
) =>
  calls.answer(transferCall, (_, payload) =>
    Schema.decodeEffect(Wanted)(payload).pipe(
      Effect.mapError(
        () => new NoLeader({ detail: `${self} did not understand whom to hand leadership to` })
      ),
      Effect.flatMap(({ to }) => transfer(to)),
      Effect.result,
      Effect.flatMap(Schema.encodeEffect(Transferred)),
      Effect.orDie
    )
  )

const answerExplanations = ({ explain }: Election["Service"], calls: PeerCalls["Service"]) =>
  calls.answer(explainCall, () => Effect.orDie(Effect.flatMap(explain, Schema.encodeEffect(Explained))))

const unanswered = (leader: NodeId, error: CallFailed | Schema.SchemaError): NoLeader =>
  new NoLeader({
    detail:
      error._tag === "CallFailed"
        ? `${leader}, which leads, did not answer (${error.kind}): ${error.detail}`
        : `${leader}, which leads, answered something that this version does not know`
  })
