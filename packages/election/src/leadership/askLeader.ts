/** Puts a request to the elected leader, from any node. */
import { CallFailed, type PeerCall, type PeerCalls } from "@coterie/membership"
import { assertKnown } from "@coterie/membership/internal/options"
import { type Duration, Effect, Schedule, Schema } from "effect"

import type { Election } from "../Election.ts"

/** No leader is known, or the leader did not answer. Asking again soon may succeed. */
export class NoLeader extends Schema.TaggedError<NoLeader>()("NoLeader", { detail: Schema.String }) {
  override get message(): string {
    return this.detail
  }
}

/** How a node reaches the leader. */
export interface AskLeaderOptions<Request, Reply, Failure> {
  readonly election: Pick<Election["Service"], "leadership" | "self">
  readonly calls: PeerCalls["Service"]
  /** Answers when this node leads; usually the handler that serves the call. */
  readonly here: (request: Request) => Effect.Effect<Reply, Failure>
  /** How long to keep trying after `NoLeader`. Set it only if the request may be repeated. Default: one try. */
  readonly patience?: Duration.Input
  /** Errors of the handler that `patience` also covers, such as those of a leader that is not ready yet. */
  readonly isTransient?: (error: Failure) => boolean
}

const retryInterval = "200 millis"

/**
 * Returns a function that makes the call to the current leader. It fails with the handler's error, or with `NoLeader`:
 * then the leader may or may not have handled the request.
 */
export const askLeader = <Request, Reply, Failure>(
  { call }: PeerCall<Request, Reply, Failure>,
  options: AskLeaderOptions<Request, Reply, NoInfer<Failure>>
) => {
  assertKnown("askLeader", ["election", "calls", "here", "patience", "isTransient"], options)
  const { calls, election, here, isTransient, patience } = options
  return (request: Request): Effect.Effect<Reply, Failure | NoLeader> => {
    const attempt = Effect.gen(function* () {
      const { leader } = yield* election.leadership
      if (leader === undefined) return yield* new NoLeader({ detail: `${election.self} knows of no leader` })
      if (leader === election.self) return yield* here(request)
      return yield* Effect.mapError(call(calls, leader, request), (error) =>
        isCallFailed(error) ? unanswered(error) : error
      )
    })
    return patience === undefined
      ? attempt
      : Effect.retry(attempt, {
          while: (error) => isNoLeader(error) || isTransient?.(error) === true,
          schedule: Schedule.upTo(Schedule.spaced(retryInterval), { duration: patience })
        })
  }
}

const isCallFailed = Schema.is(CallFailed)
const isNoLeader = Schema.is(NoLeader)

const unanswered = ({ detail, kind, peer }: CallFailed): NoLeader =>
  new NoLeader({
    detail:
      kind === "unreadable"
        ? `the leader ${peer} sent a response that this version cannot read`
        : `${peer}, which leads, did not answer (${kind}): ${detail}`
  })
