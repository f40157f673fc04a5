/** What `resign` and `transfer` have in common, whatever the strategy: only a leader lets go, and it does so to the end. */
import type { NodeId } from "@coterie/membership"
import { type Duration, Effect, Exit, Fiber, Scope } from "effect"

import { type Election, type Leadership, NotLeading, TransferRefused } from "../Election.ts"

/** What a strategy says of leadership at the moment of the call. */
export type LeadershipView = Pick<Election["Service"], "self" | "isLeader" | "leadership">

/** Fails with `NotLeading` unless this node leads. */
export const mustLead = ({ isLeader, leadership, self }: LeadershipView): Effect.Effect<void, NotLeading> =>
  Effect.gen(function* () {
    if (yield* isLeader) return
    return yield* new NotLeading({ node: self, leader: (yield* leadership).leader })
  })

/** Lets go in a fiber of the election's own: work that calls it is itself interrupted, and must not take the hand-over with it. */
export const uninterrupted =
  (scope: Scope.Scope) =>
  <A, E>(letGo: Effect.Effect<A, E>): Effect.Effect<A, E> =>
    Effect.flatMap(Effect.forkIn(letGo, scope), Fiber.join)

/**
 * When the election closes, steps down while the node in `scope` still renews, `within` this time at most; then stops the node and says that
 * nobody leads, so that work ends.
 */
export const handOverAtClose = (
  stepDown: Effect.Effect<void, NotLeading>,
  {
    announce,
    leadership,
    scope,
    within
  }: {
    readonly scope: Scope.Closeable
    readonly leadership: Effect.Effect<Leadership>
    readonly announce: (leadership: Leadership) => Effect.Effect<void>
    readonly within: Duration.Duration
  }
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.addFinalizer(() =>
    stepDown.pipe(
      Effect.ignore,
      Effect.timeoutOption(within),
      Effect.andThen(Scope.close(scope, Exit.void)),
      Effect.andThen(leadership),
      Effect.flatMap(({ term }) => announce({ leader: undefined, term }))
    )
  )

/** `Election.transfer` of a strategy that cannot say who leads next. */
export const refuseTransfer = (view: LeadershipView, why: string) =>
  Effect.fn("Election.transfer")(function* (to: NodeId) {
    yield* mustLead(view)
    return yield* new TransferRefused(
      to === view.self
        ? { node: view.self, to, reason: "alreadyLeads", detail: "it leads already" }
        : { node: view.self, to, reason: "unsupported", detail: `${why}; resign instead` }
    )
  })
