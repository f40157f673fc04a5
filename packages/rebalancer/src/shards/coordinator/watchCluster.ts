/** What the coordinator of shards learns besides renewals: who is in the cluster, and what operators decided. */
import { Membership } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/keepRunning"
import { Effect, Option, Stream } from "effect"

import { Decisions } from "../../overrides/Decisions.ts"
import type { CoordinatorEvent } from "./core/coordinatorState.ts"

/**
 * Tells both, now and whenever they change, until it is interrupted. Nothing is decided where the program has no
 * `Decisions`.
 */
export const watchCluster = Effect.gen(function* () {
  const membership = yield* Membership
  const decisions = yield* Effect.serviceOption(Decisions)

  return Effect.fnUntraced(function* (apply: (event: CoordinatorEvent) => Effect.Effect<unknown>) {
    const publishMembers = Effect.flatMap(membership.members, (members) =>
      apply({
        _tag: "Members",
        members: members.map(({ id, state }) => ({ node: id, isAlive: state === "alive" }))
      })
    )
    yield* membership.changes.pipe(
      Stream.runForEach(() => publishMembers),
      keepRunning("shards"),
      Effect.forkScoped({ startImmediately: true })
    )
    if (Option.isSome(decisions))
      yield* decisions.value.changes.pipe(
        Stream.runForEach(({ drained, paused, pins }) =>
          apply({ _tag: "Decided", decisions: { drained, pins, paused: paused !== null } })
        ),
        keepRunning("shards"),
        Effect.forkScoped({ startImmediately: true })
      )
    yield* publishMembers
    return yield* Effect.never
  })
})
