/**
 * What `resign` and `transfer` share across strategies: only the leader can step down, and stepping down cannot be
 * interrupted.
 */
import type { NodeId } from "@coterie/membership"
import { closingTimeout } from "@coterie/membership/internal/closingTimeout"
import { type Duration, Effect, Exit, Fiber, Scope } from "effect"

import { type Election, type Leadership, NotLeading, TransferRefused } from "../Election.ts"

/** A strategy's view of leadership at the moment of the call. */
export type LeadershipView = Pick<Election["Service"], "self" | "isLeader" | "leadership">

/** Fails with `NotLeading` unless this node leads. */
export const mustLead = ({ isLeader, leadership, self }: LeadershipView): Effect.Effect<void, NotLeading> =>
  Effect.gen(function* () {
    if (yield* isLeader) return
    return yield* new NotLeading({ node: self, leader: (yield* leadership).leader })
  })

/**
 * Resigns in a fiber of the election's scope. Resigning interrupts the leader's work, which may be the caller, and must
 * finish anyway.
 */
export const uninterrupted =
  (scope: Scope.Scope) =>
  <A, E>(resign: Effect.Effect<A, E>): Effect.Effect<A, E> =>
    Effect.flatMap(Effect.forkIn(resign, scope), Fiber.join)

/**
 * When the election closes: steps down while the node in `scope` still renews its lease, waiting at most `within`. Then
 * stops the node and announces that no node leads, which ends the leader's work.
 */
export const stepDownAtClose = (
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
      closingTimeout(within),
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
