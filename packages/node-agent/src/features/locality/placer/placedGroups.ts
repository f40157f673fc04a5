/**
 * The engine's groups as placement gets them. It decides only about those that are this agent's, and its transfers go
 * through the executor.
 */
import {
  ConsensusError,
  ConsensusGroups,
  type EngineAbilities,
  type GroupStatus,
  NotEligible,
  type StepDown,
  type TransferOutcome
} from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { type Duration, Effect, Function, Schedule } from "effect"

import { EngineHealth } from "../../../engines/EngineHealth.ts"
import { Health } from "../../../Health.ts"
import { pinnedReplica } from "../../drain/core/pins.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { decidesHere } from "../../groups/core/colocation.ts"
import { checkReading, executor } from "../../groups/executor.ts"
import type { LeaderCause } from "../../groups/history/LeaderChange.ts"
import { endingOf } from "../../groups/transfer/recentTransfers.ts"
import { makeDataReading } from "./dataReading.ts"

/** No replica has this id. */
const nowhere = ""

/** For how long placement leaves out a target that was in its turn. */
const passOverMillis = 120_000

/**
 * A drain also moves the agents' leadership, and meanwhile nobody knows whose turn it is. That is no reason to pass a
 * target over.
 */
const whileUnknown = { schedule: Schedule.spaced("500 millis"), times: 8 }

const notEligible = (group: string, to: string | undefined, { detail }: { readonly detail: string }) =>
  new ConsensusError({
    group,
    operation: "transfer",
    reason: new NotEligible({ target: to ?? "another voter", detail })
  })

/** Also returns the inputs of `LeaderLocality` that go with them, and the replicas that were in their turn lately. */
export const placedGroups = Effect.fnUntraced(function* (
  groups: ConsensusGroups["Service"],
  stopDeadline: Duration.Duration
) {
  const { handOver } = yield* executor
  const causeOf = yield* makeTransferCause
  const readings = yield* makeDataReading(stopDeadline)
  const refusedAt = new Map<string, number>()

  const propose = Effect.fnUntraced(function* (group: string, to: string | undefined) {
    const cause = yield* causeOf(group, to)
    // A draining node may stop next, and the engine would then elect any voter. It may be in its turn itself.
    const isDrain = cause.kind === "drain"
    const successors = isDrain && to === undefined ? [] : undefined
    return { group, to, cause, successors, isCaughtUp: true, acceptsUnchecked: isDrain }
  })
  const transfer = Effect.fnUntraced(function* (
    { group, term, to }: { readonly group: string; readonly to?: string; readonly term: number | undefined },
    send: () => Effect.Effect<TransferOutcome, ConsensusError>
  ) {
    const handover = { read: readings.last(group), send: Effect.suspend(send), endingOf: endingOf(term) }
    return yield* handOver({ ...(yield* propose(group, to)), ...handover }).pipe(
      Effect.retry({ ...whileUnknown, while: ({ reason }) => reason === "blocked" }),
      Effect.catchTag("HandOverFailed", (refused) =>
        Effect.flatMap(monotonicMillis, (now) => {
          if (to !== undefined && refused.reason === "blocked") refusedAt.set(to, now)
          return Effect.fail(notEligible(group, to, refused))
        })
      )
    )
  })
  const inputs = {
    dataReading: (group: string) => Effect.map(readings.recent(group), (found) => found?.reading),
    // A refusal here uses none of the group's attempts. In place of an unfit target, placement chooses another itself.
    checkTransfer: Effect.fnUntraced(function* (group: string, to: string) {
      const proposal = yield* propose(group, to)
      if (proposal.acceptsUnchecked) return
      yield* checkReading({ ...proposal, read: readings.recent(group) }).pipe(
        Effect.catch((refused) =>
          refused.reason === "unfit" ? Effect.void : Effect.fail(notEligible(group, to, refused))
        )
      )
    })
  }

  const health = yield* EngineHealth
  const decidesIn = Function.memoize(decidesHere)
  /** Where another agent decides, this one sits beside no replica. So it measures nothing, and moves nothing. */
  const asDecided = (status: GroupStatus) =>
    Effect.map(health.poll({ maxAge: "any" }), (view) =>
      decidesIn(view)(status) ? status : { ...status, self: nowhere }
    )
  const allAsDecided = Effect.fnUntraced(function* (statuses: ReadonlyMap<string, GroupStatus | undefined>) {
    const decided = new Map<string, GroupStatus | undefined>()
    for (const [group, status] of statuses) decided.set(group, status && (yield* asDecided(status)))
    return decided
  })
  const executed = (stepDown: StepDown | undefined): StepDown | undefined =>
    stepDown && ((group, options) => transfer({ group, term: options?.term }, () => stepDown(group, options)))

  return {
    inputs,
    passedOver: Effect.map(monotonicMillis, (now): ReadonlyArray<string> => {
      for (const [target, at] of refusedAt) if (now - at >= passOverMillis) refusedAt.delete(target)
      return [...refusedAt.keys()]
    }),
    groups: ConsensusGroups.of({
      ...groups,
      // Read each time: an engine's capabilities are known only after its first answer.
      get capabilities() {
        return groups.capabilities
      },
      status: (group) => Effect.flatMap(groups.status(group), asDecided),
      statuses: groups.statuses && Effect.flatMap(groups.statuses, allAsDecided),
      transferLeadership: (group, to, options) =>
        transfer({ group, to, term: options?.term }, () => groups.transferLeadership(group, to, options)),
      stepDown: executed(groups.stepDown),
      ...(groups.engineOf !== undefined && {
        engineOf: (group: string): EngineAbilities | undefined => {
          const abilities = groups.engineOf?.(group)
          return abilities && { ...abilities, stepDown: executed(abilities.stepDown) }
        }
      })
    })
  }
})

/**
 * Says why this agent hands a group over by itself, and fails if operators do not allow that now. The node is draining,
 * the group returns to its pin, or the place is better. Only a drain goes on without the agents' leader: this node's
 * copy of the overrides is empty after a restart, and does not show whose turn it is.
 */
export const makeTransferCause = Effect.gen(function* () {
  const health = yield* Health
  const { current, decisions } = yield* Overrides
  return Effect.fnUntraced(function* (
    group: string,
    to: string | undefined
  ): Effect.fn.Return<LeaderCause, ConsensusError> {
    if ((yield* health.drainState)._tag !== "Serving") return { kind: "drain" }
    const known = yield* current
    const detail = yield* Effect.match(decisions?.read ?? current, {
      onSuccess: (stored) => objectionTo(group, known, stored),
      onFailure: ({ detail }) => `the drains, pauses and restarts are not known: ${detail}`
    })
    if (detail !== undefined) return yield* notEligible(group, to, { detail })
    const isPinned = to !== undefined && pinnedReplica(known.pins, group) === to
    return isPinned ? { kind: "pin", reason: `an operator pinned it to ${to}` } : { kind: "locality" }
  })
})

/** What the leader has stored against a move that was planned with the `known` overrides. */
const objectionTo = (group: string, known: Decided, stored: Decided): string | undefined => {
  if (stored.paused !== null) return "operators paused the agents"
  const hasMissed =
    stored.drained.some((node) => !known.drained.includes(node)) ||
    pinnedReplica(stored.pins, group) !== pinnedReplica(known.pins, group)
  return hasMissed ? "the move was planned before this agent heard of a drain or a pin" : undefined
}
