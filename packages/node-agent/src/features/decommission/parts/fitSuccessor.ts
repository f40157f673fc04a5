/** Makes a leader that leaves hand over to a member that may lead. */
import type { MemberRemoval, MembersReading, RemovalStep } from "@coterie/election"
import { settled } from "@coterie/election/rules"
import { Effect } from "effect"

import { type GroupInReading, memberCalled, whyNoHandover } from "../../../engines/core/mayLead.ts"

/** Undefined for a custom engine that reports no reading of the group. */
type ReadGroup = Effect.Effect<GroupInReading | undefined>

/**
 * Why no other voter could take over from the member that leaves, for a dry run. Other steps may come before that
 * handover.
 */
export const successorBlockers = Effect.fnUntraced(function* (
  reading: MembersReading,
  removal: MemberRemoval,
  read: ReadGroup
) {
  const { old, replacement } = removal
  const awaitsReplacement =
    replacement !== undefined &&
    !reading.members.some(({ id, isVoter, name }) => isVoter && name === replacement.name && id !== old.id)
  const found = reading.leader !== old.id || awaitsReplacement ? undefined : yield* read
  const candidates = found === undefined ? [] : candidatesIn(reading, removal, found)
  return candidates.some(mayLead) ? [] : blockersOf(candidates)
})

/**
 * The same step, unless it is a handover to a member that may not lead. Then another voter takes over, or the removal
 * is blocked.
 */
export const withFitSuccessor = Effect.fnUntraced(function* (
  step: RemovalStep,
  reading: MembersReading,
  removal: MemberRemoval,
  read: ReadGroup
): Effect.fn.Return<RemovalStep> {
  if (step._tag !== "Change" || step.change._tag !== "TransferLeadership") return step
  const found = yield* read
  if (found === undefined) return step
  const candidates = candidatesIn(reading, removal, found)
  const { member: chosen } = step.change
  const fit = candidates.find((one) => one.id === chosen && mayLead(one)) ?? candidates.find(mayLead)
  return fit === undefined
    ? { _tag: "Blocked", blockers: blockersOf(candidates) }
    : {
        _tag: "Change",
        change: { _tag: "TransferLeadership", member: fit.id },
        summary: `hand leadership to ${fit.name}`
      }
})

/** A voter that has caught up, and why it may not lead. */
interface Candidate {
  readonly id: string
  readonly name: string
  readonly problem: string | undefined
}

const mayLead = ({ problem }: Candidate): boolean => problem === undefined

const blockersOf = (candidates: ReadonlyArray<Candidate>) =>
  Array.from(new Set(candidates.flatMap(({ problem }) => problem ?? [])), (problem) => ({
    problem,
    remedy: "coterie status says what to do"
  }))

const candidatesIn = (
  { members }: MembersReading,
  { acceptsUnchecked, old, replacement }: MemberRemoval,
  { group, reading }: GroupInReading
): ReadonlyArray<Candidate> =>
  members
    .filter(({ answers, id, isCaughtUp, isVoter }) => isVoter && answers && isCaughtUp && id !== old.id)
    .map(({ id, name }) => {
      const to = memberCalled(reading, name)
      // A reading that is made of the groups lags, and may not show the replacement's vote yet.
      const isCaughtUp = name === replacement?.name
      const objection = whyNoHandover({ reading, group: settled(group), to, isCaughtUp, acceptsUnchecked })
      return { id, name, problem: objection?.detail }
    })
