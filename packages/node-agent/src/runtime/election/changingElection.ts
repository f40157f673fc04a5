/**
 * The election of an agent that may gain or lose its vote while it runs: it takes part as a voter or follows, as its
 * list says.
 */
import { Election, LeadershipLost } from "@coterie/election"
import { Context, Deferred, Effect, Exit, Layer, Scope, Stream, SubscriptionRef } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import { type OwnList, termFloor } from "../../peers/agents/core/ownList.ts"
import type { KeptAgents } from "../../peers/agents/keepList.ts"
import type { ClusterServices } from "../../peers/PeerNetwork.ts"

/** One time as a voter, or as a follower of one list. */
interface Role {
  readonly own: OwnList
  readonly election: Election["Service"]
  readonly scope: Scope.Closeable
  readonly replaced: Deferred.Deferred<void>
}

/**
 * A voter keeps its election over changes of the list, as it must remember to whom it has lent its vote. After a
 * recovery it starts again, with a higher promise, and waits out that vote as after any restart.
 */
export const changingElection = (
  agents: KeptAgents,
  layerFor: (own: OwnList) => Layer.Layer<Election, AgentFailed, ClusterServices>
): Layer.Layer<Election, AgentFailed, ClusterServices> =>
  Layer.effect(
    Election,
    Effect.gen(function* () {
      const parent = yield* Scope.fork(yield* Effect.scope)
      const begin = Effect.fnUntraced(function* (own: OwnList) {
        const scope = yield* Scope.fork(parent)
        const built = yield* Layer.buildWithScope(Layer.fresh(layerFor(own)), scope).pipe(
          Effect.onError((cause) => Scope.close(scope, Exit.failCause(cause)))
        )
        return { own, scope, election: Context.get(built, Election), replaced: yield* Deferred.make<void>() }
      })
      const role = yield* SubscriptionRef.make<Role>(yield* begin(agents.current()))
      const follow = Effect.fnUntraced(function* (own: OwnList) {
        const before = yield* SubscriptionRef.get(role)
        const goesOn = own.votes && before.own.votes && termFloor(own) <= termFloor(before.own)
        if (own === before.own || goesOn) return
        yield* Scope.close(before.scope, Exit.void)
        const next = Effect.suspend(() => begin(agents.current())).pipe(
          Effect.tapError(({ message }) => Effect.delay(Effect.logError(message), "5 seconds")),
          Effect.eventually
        )
        yield* SubscriptionRef.set(role, yield* next)
        yield* Deferred.succeed(before.replaced, undefined)
      })
      yield* Effect.forkScoped(Stream.runForEach(agents.changes, () => follow(agents.current())))
      return forwardTo(role)
    })
  )

const forwardTo = (role: SubscriptionRef.SubscriptionRef<Role>): Election["Service"] => {
  const now = () => SubscriptionRef.getUnsafe(role).election
  const ask = <A, E>(question: (election: Election["Service"]) => Effect.Effect<A, E>) =>
    Effect.suspend(() => question(now()))
  const { self } = now()
  // A new role begins with term 0.
  let term = 0
  const neverFalling = (leadership: Effect.Success<Election["Service"]["leadership"]>) => {
    term = Math.max(term, leadership.term)
    return leadership.leader === undefined ? { ...leadership, term } : leadership
  }
  return {
    self,
    termsFence: true,
    get failOver() {
      return now().failOver
    },
    get survivesRestarts() {
      return now().survivesRestarts
    },
    get isLocal() {
      return now().isLocal
    },
    get stopRecord() {
      return now().stopRecord
    },
    untilVoted: SubscriptionRef.changes(role).pipe(
      Stream.switchMap(({ election }) => Stream.fromEffect(election.untilVoted ?? Effect.void)),
      Stream.runHead,
      Effect.asVoid
    ),
    leadership: ask(({ leadership }) => Effect.map(leadership, neverFalling)),
    isLeader: ask(({ isLeader }) => isLeader),
    quorum: ask(({ quorum }) => quorum),
    explain: ask(({ explain }) => explain),
    resign: ask(({ resign }) => resign),
    transfer: (to) => ask((election) => election.transfer(to)),
    standAside: (aside) => ask((election) => election.standAside?.(aside) ?? Effect.void),
    changes: Stream.switchMap(SubscriptionRef.changes(role), ({ election }) =>
      Stream.map(election.changes, neverFalling)
    ),
    whileLeader: (work) =>
      Effect.flatMap(SubscriptionRef.get(role), ({ election, replaced }) =>
        Effect.raceFirst(
          election.whileLeader(work),
          Effect.flatMap(Deferred.await(replaced), () => new LeadershipLost({ node: self, term, leader: undefined }))
        )
      )
  }
}
