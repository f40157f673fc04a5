/**
 * The calls about shards that one node sends and serves, for all kinds together. Peers see one coordinator and one set
 * of handlers for each node, however many kinds of shards its process runs.
 */
import { askLeader, Election } from "@coterie/election"
import { type CallFailed, Membership, type NodeId, OptionInvalid, PeerCalls } from "@coterie/membership"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Duration, Effect, type Scope } from "effect"

import { handlersOf, makeSharedResource } from "../calls/sharedResource.ts"
import { coordinateShards, type ShardCoordinator } from "../coordinator/coordinateShards.ts"
import type { ShardTiming } from "../coordinator/core/coordinatorState.ts"
import { describeShards } from "../coordinator/describeShards.ts"
import type { Answer, Ask, Renewal } from "../core/messages.ts"
import { describeCall, type DirectoryAnswer, type DirectoryQuestion } from "../model/directoryMessages.ts"
import type { HostedEntities } from "../model/HostedEntities.ts"
import { askCall, countDropped, endedCall, renewCall } from "../model/shardMessages.ts"
import { DirectoryUnavailable, type ShardsUnknown } from "../model/shardReports.ts"
import { type EntityOwners, serveEntityReports } from "./serveEntityReports.ts"
import { offerProof, witnessRuns } from "./witnessRuns.ts"

/** The shards of one name in this process, as other nodes reach them. */
export interface LocalKind {
  /** A coordinator wants a renewal. */
  readonly asked: (from: NodeId, ask: Ask) => Effect.Effect<unknown>
  /** Whether they have been ready once, and are not draining. */
  readonly isReady: () => boolean
  /** The name of their run, once it has given up all its shards for good. */
  readonly stoppedRun: () => string | undefined
}

/** The node as its own shards use it. */
export interface NodeShards {
  /** The timing of the first kind or directory that was opened. The coordinator uses it for all kinds. */
  readonly timing: ShardTiming
  /** The name under which this process can be proven dead, and what to run before a shard starts. */
  readonly proof: { readonly name: string | undefined; readonly noteStart: Effect.Effect<void> }
  /** Sends a renewal to a coordinator. Returns undefined if there is no response. */
  readonly renew: (to: NodeId, renewal: Renewal) => Effect.Effect<Answer | undefined>
  /** Lets others reach the shards of this name here, until the scope closes. */
  readonly open: (name: string, kind: LocalKind) => Effect.Effect<void, never, Scope.Scope>
  /** The shards that are open here, by name. */
  readonly local: ReadonlyMap<string, LocalKind>
  /** The entities of those shards, and the way to those of any process. */
  readonly entities: HostedEntities
  readonly entityOwners: EntityOwners
  /** Returns once this node can stop without leaving a shard to wait for the next coordinator. */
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
  const kinds = new Map<string, LocalKind>()

  const asked = (from: NodeId, ask: Ask) =>
    Effect.forEach(kinds.values(), (kind) => kind.asked(from, ask), { discard: true })
  const proof = yield* offerProof(timing)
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
  yield* endedCall.serve(calls, coordinator.noteEnded, () => Effect.as(countUnreadable, false))
  const noteStopped = yield* witnessRuns(timing, (to, ended) =>
    to === self ? coordinator.noteEnded(ended) : Effect.orElseSucceed(endedCall.call(calls, to, ended), () => false)
  )

  const describe = yield* serveDirectory(coordinator)
  const entities: HostedEntities = new Map()
  const entityOwners = yield* serveEntityReports(entities)
  // A coordinator first finishes the moves that it has begun. A kind that leaves has waited for that already.
  let hasHadKinds = false
  const finishMoves = closingTimeout(Duration.millis(timing.leaseMillis / 2))(coordinator.mayStop)
  yield* Effect.addFinalizer(() => (hasHadKinds ? Effect.void : finishMoves))

  return {
    timing,
    proof,
    renew: (to, renewal) =>
      (to === self
        ? coordinator.renew(self, renewal)
        : renewCall.call(calls, to, renewal).pipe(
            Effect.map((answer) => answer ?? undefined),
            Effect.catch((failure) => Effect.as(reportFailedRenewal(failure), undefined))
          )
      ).pipe(Effect.tap((answer) => (answer === undefined ? Effect.void : proof.renew))),
    open: (name, kind) =>
      Effect.acquireRelease(
        kinds.has(name)
          ? Effect.die(
              new OptionInvalid({
                of: "Shards",
                option: "name",
                detail: `this process has shards called ${name} already`
              })
            )
          : Effect.sync(() => {
              hasHadKinds = true
              kinds.set(name, kind)
            }),
        () =>
          Effect.suspend(() => {
            kinds.delete(name)
            const run = kind.stoppedRun()
            return run === undefined ? Effect.void : noteStopped(run)
          })
      ),
    local: kinds,
    entities,
    entityOwners,
    mayStop: coordinator.mayStop,
    describe
  } satisfies NodeShards
})

/** Most changes of leadership take less time than this. */
const coordinatorTimeout = Duration.seconds(5)

/**
 * Serves other nodes' directory requests while this node coordinates, until the scope closes. Returns the function that
 * sends a request to the current coordinator.
 */
const serveDirectory = Effect.fnUntraced(function* (coordinator: ShardCoordinator) {
  const election = yield* Election
  const calls = yield* PeerCalls
  const { self } = election

  const here = Effect.fnUntraced(function* (question: DirectoryQuestion) {
    const answer = yield* coordinator.read((state, nowMillis) => describeShards(state, question, nowMillis))
    if (answer !== undefined) return yield* Effect.fromResult(answer)
    return yield* new DirectoryUnavailable({ detail: `${self} does not coordinate shards at the moment` })
  })
  yield* describeCall.serve(calls, here)

  const ask = askLeader(describeCall, {
    election,
    calls,
    here,
    patience: coordinatorTimeout,
    isTransient: ({ _tag }) => _tag === "DirectoryUnavailable"
  })
  return (question: DirectoryQuestion): Effect.Effect<DirectoryAnswer, DirectoryUnavailable | ShardsUnknown> =>
    Effect.catchTag(ask(question), "NoLeader", ({ detail }) =>
      Effect.flatMap(election.explainWait ?? Effect.undefined, (wait) =>
        Effect.fail(
          new DirectoryUnavailable({
            detail:
              wait === undefined
                ? `${detail}, so the shards cannot be listed`
                : `no process coordinates the shards: ${wait}`
          })
        )
      )
    )
})

const countUnreadable = countDropped("unreadable")

const reportFailedRenewal = (failure: CallFailed): Effect.Effect<void> => {
  if (failure.kind === "unreadable") return countUnreadable
  return failure.kind === "bad_message"
    ? Effect.logError("a renewal of shards could not be sent", failure).pipe(logSeldom("renewal not sent"))
    : Effect.logDebug("the coordinator of shards did not answer", failure)
}
