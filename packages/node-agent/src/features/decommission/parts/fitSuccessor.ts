/** Makes a leader that leaves hand over to a member that may lead. */
import type { MembersReading, RemovalStep } from "@coterie/election"
import { driverIdOf, settled, whyMayNotLead } from "@coterie/election/rules"
import { Effect } from "effect"

import { isCalled } from "../../../engines/core/answerStop.ts"
import type { EngineHealth } from "../../../engines/EngineHealth.ts"
import type { GroupIntent } from "../../drain/intents/Operation.ts"

/**
 * Why no other voter could take over from the member that leaves, for a dry run. Other steps may come before that
 * handover.
 */
export const successorBlockers = Effect.fnUntraced(function* (
  reading: MembersReading,
  intent: GroupIntent,
  readEngines: EngineHealth["Service"]["thorough"]
) {
  const { old, replacement } = intent
  const awaitsReplacement =
    replacement !== undefined &&
    !reading.members.some(({ id, isVoter, name }) => isVoter && name === replacement.name && id !== old.id)
  if (reading.leader !== old.id || awaitsReplacement) return []
  const candidates = (yield* candidatesIn(reading, intent, readEngines)) ?? []
  return candidates.some(mayLead) ? [] : candidates.map(asBlocker)
})

/**
 * The same step, unless it is a handover to a member that may not lead. Then another voter takes over, or the removal
 * is blocked.
 */
export const withFitSuccessor = Effect.fnUntraced(function* (
  step: RemovalStep,
  reading: MembersReading,
  intent: GroupIntent,
  readEngines: EngineHealth["Service"]["thorough"]
): Effect.fn.Return<RemovalStep> {
  if (step._tag !== "Change" || step.change._tag !== "TransferLeadership") return step
  const candidates = yield* candidatesIn(reading, intent, readEngines)
  if (candidates === undefined) return step
  const { member: chosen } = step.change
  const fit = candidates.find((one) => one.id === chosen && mayLead(one)) ?? candidates.find(mayLead)
  return fit === undefined
    ? { _tag: "Blocked", blockers: candidates.map(asBlocker) }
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

const asBlocker = ({ problem = "" }: Candidate) => ({ problem, remedy: "coterie status says what to do" })

const candidatesIn = Effect.fnUntraced(function* (
  { members }: MembersReading,
  intent: GroupIntent,
  readEngines: EngineHealth["Service"]["thorough"]
): Effect.fn.Return<ReadonlyArray<Candidate> | undefined> {
  const [found] = (yield* readEngines).flatMap(({ name, reading }) =>
    reading.groups
      .filter((group) => [driverIdOf(group), `${name}/${driverIdOf(group)}`].includes(intent.group))
      .map((group) => ({ reading, group: settled(group) }))
  )
  // An engine of your own may report no reading of the group.
  if (found === undefined) return undefined
  const { group, reading } = found
  return members
    .filter(({ answers, id, isCaughtUp, isVoter }) => isVoter && answers && isCaughtUp && id !== intent.old.id)
    .map(({ id, name }) => {
      const member = reading.members.find((one) => isCalled(one, name))?.name ?? name
      // A reading that is made of the groups lags, and may not show the replacement's vote yet. Its data has just been copied.
      const isNew =
        name === intent.replacement?.name && !group.copies.some((copy) => copy.member === member && copy.canLead)
      return { id, name, problem: isNew ? undefined : whyMayNotLead(reading, group, member) }
    })
})
