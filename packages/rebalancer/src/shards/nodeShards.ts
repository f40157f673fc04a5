/**
 * What one node says and answers about shards, for all names together: peers see one coordinator and one respondent per
 * node, however many kinds of shards its process runs.
 */
import { type CallFailed, Membership, type NodeId, OptionInvalid, PeerCalls } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/logSeldom"
import { Effect, type Scope } from "effect"

import { answerQuestions } from "./answerQuestions.ts"
import { handlersOf, makeSharedResource } from "./calls/sharedResource.ts"
import { coordinateShards } from "./coordinator/coordinateShards.ts"
import type { ShardTiming } from "./coordinator/core/coordinatorState.ts"
import type { Answer, Ask, Renewal } from "./core/messages.ts"
import type { DirectoryAnswer, DirectoryQuestion } from "./directoryMessages.ts"
import { askCall, countDropped, renewCall } from "./shardMessages.ts"
import type { DirectoryUnavailable, ShardsUnknown } from "./shardReports.ts"

/** The shards of one name in this process, as other nodes reach them. */
export interface LocalShardSet {
  /** A coordinator wants a renewal. */
  readonly asked: (from: NodeId, ask: Ask) => Effect.Effect<unknown>
}

/** The node as its own shards use it. */
export interface NodeShards {
  /** The first user's timing. The coordinator uses it for all names. */
  readonly timing: ShardTiming
  /** Brings a renewal to a coordinator; undefined when there is no answer. */
  readonly renew: (to: NodeId, renewal: Renewal) => Effect.Effect<Answer | undefined>
  /** Lets others reach the shards of this name here, until the scope closes. */
  readonly open: (name: string, space: LocalShardSet) => Effect.Effect<void, never, Scope.Scope>
  /** Returns once this node can stop and leave no shard waiting for the next coordinator. */
  readonly mayStop: Effect.Effect<void>
  /** Asks the coordinator where shards are. */
  readonly describe: (
    question: DirectoryQuestion
  ) => Effect.Effect<DirectoryAnswer, DirectoryUnavailable | ShardsUnknown>
}

const sharedNode = makeSharedResource<NodeShards>()

/** The shards of this node; they end with the last scope that uses them. */
export const nodeShards = Effect.fnUntraced(function* (timing: ShardTiming) {
  return yield* sharedNode(handlersOf(yield* PeerCalls), makeNodeShards(timing))
})

const makeNodeShards = Effect.fnUntraced(function* (timing: ShardTiming) {
  const { self } = yield* Membership
  const calls = yield* PeerCalls
  const scope = yield* Effect.scope
  const spaces = new Map<string, LocalShardSet>()

  const asked = (from: NodeId, ask: Ask) =>
    Effect.forEach(spaces.values(), (space) => space.asked(from, ask), { discard: true })
  const coordinator = yield* coordinateShards(timing, (node, ask) =>
    (node === self ? asked(self, ask) : askCall.call(calls, node, ask)).pipe(
      Effect.ignore,
      Effect.forkIn(scope),
      Effect.asVoid
    )
  )

  yield* renewCall.serve(
    calls,
    (renewal, from) => Effect.map(coordinator.renew(from, renewal), (answer) => answer ?? null),
    () => Effect.as(countUnreadable, null)
  )
  yield* askCall.serve(
    calls,
    (ask, from) => asked(from, ask),
    () => countUnreadable
  )

  return {
    timing,
    renew: (to, renewal) => {
      if (to === self) return coordinator.renew(self, renewal)
      return renewCall.call(calls, to, renewal).pipe(
        Effect.map((answer) => answer ?? undefined),
        Effect.catch((failure) => Effect.as(noteUnanswered(failure), undefined))
      )
    },
    open: (name, space) =>
      Effect.acquireRelease(
        spaces.has(name)
          ? Effect.die(
              new OptionInvalid({
                of: "Shards",
                option: "name",
                detail: `this process has shards called ${name} already`
              })
            )
          : Effect.sync(() => void spaces.set(name, space)),
        () => Effect.sync(() => void spaces.delete(name))
      ),
    mayStop: coordinator.mayStop,
    describe: yield* answerQuestions(coordinator)
  } satisfies NodeShards
})

const countUnreadable = countDropped("unreadable")

const noteUnanswered = (failure: CallFailed): Effect.Effect<void> => {
  if (failure.kind === "unreadable") return countUnreadable
  return failure.kind === "bad_message"
    ? Effect.logError("a renewal of shards could not be sent", failure).pipe(logSeldom("renewal not sent"))
    : Effect.logDebug("the coordinator of shards did not answer", failure)
}
