/** Carries handovers out, one at a time, for operators and for placement. */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { fewOf, listed } from "@coterie/election/rules"
import { Membership, monotonicMillis } from "@coterie/membership"
import { Effect, Metric, Semaphore } from "effect"

import { MutationRefused, NotThere, TargetUnfit, TransferConflict } from "../../../api/problems.ts"
import { namesOf } from "../../../runtime/engines/core/agentsBeside.ts"
import { failedLabel, hasFailure, withFailure } from "../../../runtime/engines/core/failedHandOvers.ts"
import { handoverOf, unreadFacts } from "../../../runtime/engines/core/unreadFacts.ts"
import { type HandOver, HandOverFailed, type Move } from "../../../runtime/engines/HandOver.ts"
import { noteFailedHandOver } from "../../../runtime/engines/noteFailedHandOver.ts"
import { Groups } from "../../groups/Groups.ts"
import type { LeaderCause } from "../../groups/history/LeaderChange.ts"
import type { Primaries } from "../../groups/Primaries.ts"
import { failoversTotal } from "../primaries/failoversTotal.ts"
import { successorsIn } from "./core/preferences.ts"
import { type LeaderWatch, primariesIn } from "./watchLeaders.ts"

/** The handovers of this agent. */
export type HandOvers = Effect.Success<ReturnType<typeof makeHandOvers>>

/** The name of the member that operators call so. */
export const memberCalled = ({ members }: EngineReading, given: string): string | undefined =>
  members.find((member) => namesOf(member).includes(given))?.name

/** The group of this name. */
export const groupNamed = (reading: EngineReading, name: string): Effect.Effect<ReplicaGroup, NotThere> => {
  const groups = primariesIn(reading)
  const group = groups.find((one) => one.name === name)
  const detail = `there is no group ${name}; known: ${fewOf(groups.map((one) => one.name)) || "none"}`
  return group === undefined ? Effect.fail(new NotThere({ detail })) : Effect.succeed(group)
}

const refusalOf = ({ detail, kind }: HandOverFailed) =>
  kind === "notNow" ? new TransferConflict({ detail, reason: "blocked" }) : new MutationRefused({ detail })

const count = (outcome: string) => Metric.update(Metric.withAttributes(failoversTotal, { outcome }), 1)

const requireFacts = ({ acceptsUnchecked, group, reading, to }: Move) => {
  const reasons = acceptsUnchecked === true ? [] : unreadFacts(reading, handoverOf(group, to))
  return reasons.length === 0
    ? Effect.void
    : new HandOverFailed({ kind: "refused", detail: reasons.join("; ") })
}

/** The handovers that paused writes and failed, at this agent and at the others. */
const shareFailures = Effect.gen(function* () {
  const membership = yield* Membership
  /** The agent's tags may leave no room for the label. */
  let failed: string | undefined

  const noteFailure = Effect.fnUntraced(function* (group: ReplicaGroup, detail: string) {
    failed = withFailure(failed, group)
    yield* noteFailedHandOver(membership, group, detail)
    yield* count("unknown")
  })

  /** Whether some agent has paused the group's present primary for a handover that failed. */
  const hasFailed = (group: ReplicaGroup) =>
    Effect.map(membership.members, (members) =>
      [failed, ...members.map(({ metadata }) => metadata[failedLabel])].some((label) =>
        hasFailure(label, group)
      )
    )

  return { hasFailed, noteFailure }
})

/** `port` gives the engine's handover with the newest login. The scope closes only when no handover is running. */
export const makeHandOvers = Effect.fnUntraced(function* (port: () => HandOver, watch: LeaderWatch) {
  const [{ observer }, turn] = [yield* Groups, yield* Semaphore.make(1)]
  const { hasFailed, noteFailure } = yield* shareFailures
  let askedAtMillis = -Infinity
  // Nothing else waits for a request that another agent has forwarded, and an exit would cut its handover short.
  yield* Effect.addFinalizer(() => turn.take(1))

  /** Returns the new primary. The servers go on when the caller gives up, so it records the outcome in any case. */
  const run = Effect.fnUntraced(function* (move: Move, cause: LeaderCause) {
    const { name: group, term: fromTerm } = move.group
    askedAtMillis = yield* monotonicMillis
    yield* requireFacts(move)
    const end = yield* observer.noteHandOver({ group, cause, ...(fromTerm !== undefined && { fromTerm }) })
    const warnings: Array<string> = []
    const warn = (sentence: string) =>
      Effect.andThen(
        Effect.sync(() => warnings.push(sentence)),
        Effect.logWarning(sentence)
      )
    const leader = yield* Effect.tapError(port().run({ ...move, warn }), ({ detail, kind }) =>
      kind === "unknown" ? noteFailure(move.group, detail) : Effect.andThen(end(undefined), count("denied"))
    )
    yield* Effect.andThen(count("moved"), watch.refresh)
    const term = primariesIn(watch.latest()).find(({ name }) => name === group)?.term
    yield* end({ term })
    return { leader, term, note: warnings.length === 0 ? undefined : warnings.join("; ") }
  }, Effect.uninterruptible)

  const promote: Primaries["promote"] = Effect.fnUntraced(function* (wanted, cause) {
    const reading = yield* watch.fresh
    const group = yield* groupNamed(reading, wanted.group)
    const to = yield* requireSuccessor(group, memberCalled(reading, wanted.to) ?? wanted.to)
    const head = { group: group.name, to }
    // The route has refused unread facts, unless the operator accepts them.
    return yield* run({ reading, group, to, acceptsUnchecked: true }, cause).pipe(
      Effect.map(
        (done) => ({ ...head, ...done, outcome: done.leader === to ? "moved" : "movedElsewhere" }) as const
      ),
      Effect.catch((failure) =>
        failure.kind === "unknown"
          ? Effect.succeed({ ...head, outcome: "unknown", note: failure.detail } as const)
          : Effect.fail(refusalOf(failure))
      )
    )
  }, turn.withPermits(1))

  const stepDown: Primaries["stepDown"] = Effect.fnUntraced(function* ({ dryRun = false, node }, cause) {
    const reading = yield* watch.fresh
    const from = memberCalled(reading, node)
    const group = primariesIn(reading).find(({ leader }) => leader === from)
    if (group === undefined || from === undefined) return { moved: [] }
    const move = { reading, group, to: yield* anySuccessor(group) }
    const head = { group: group.name, from, to: move.to }
    return yield* Effect.mapError(
      dryRun
        ? Effect.map(port().check?.(move) ?? Effect.succeed([]), (unchecked) => ({
            moved: [head],
            unchecked
          }))
        : Effect.map(run(move, cause), ({ leader }) => ({ moved: [{ ...head, to: leader }], unchecked: [] })),
      refusalOf
    )
  }, turn.withPermits(1))

  return { askedAtMillis: () => askedAtMillis, hasFailed, promote, run, stepDown, turn }
})

/** The engine chooses, so a target that it would pass over is refused. */
const requireSuccessor = Effect.fnUntraced(function* (group: ReplicaGroup, to: string) {
  if (to === group.leader)
    return yield* new TransferConflict({
      detail: `${to} is already the primary of ${group.name}`,
      reason: "alreadyLeader"
    })
  if (!group.copies.some(({ member }) => member === to))
    return yield* new TargetUnfit({
      detail: `${to} is not a replica of ${group.name}`,
      reason: "unknownMember"
    })
  const successors = successorsIn(group).map(({ member }) => member)
  if (successors.includes(to)) return to
  const detail =
    successors.length === 0
      ? `no replica of ${group.name} can take over now; coterie status says why`
      : `the engine would promote ${listed(successors, "or")}, not ${to}: it takes the best priority among the replicas that are in sync`
  return yield* new TargetUnfit({ detail, reason: "notReady" })
})

const anySuccessor = (group: ReplicaGroup) => {
  const [successor] = successorsIn(group)
  const detail = `no replica can take over from ${group.leader}`
  return successor === undefined
    ? Effect.fail(new TransferConflict({ detail, reason: "noTarget" }))
    : Effect.succeed(successor.member)
}
