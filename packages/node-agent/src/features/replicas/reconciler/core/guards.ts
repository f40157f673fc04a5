/**
 * Everything that can hold back a step of `nextReplicaStep`. The agent that has chosen the step applies the list, and
 * then the coordinator does.
 */
import type { MembersReading } from "@coterie/election"
import { listed } from "@coterie/election/rules"
import type { ReplicaStep } from "@coterie/rebalancer/replicas"

import { mayDelete } from "../../model/core/lifecycle/mayDelete.ts"
import type { CoordinatedState } from "../../model/core/lifecycle/ReplicaState.ts"
import type { StepRequest } from "../../model/nodeCalls.ts"
import { blockingDifferences } from "../../node/core/settings.ts"

/** Each of the two agents gives what it knows. */
interface StepEvidence {
  readonly isOpening?: boolean
  /** Why the leader must not be copied, such as "n1.3fa2c01b is damaged". */
  readonly unsoundLeader?: string | undefined
  /** The voter that the step would replace or remove, if it differs from others and nobody has discarded it. */
  readonly differingVoter?: { readonly group: string; readonly name: string } | undefined
  readonly inspectionFailure?: string | undefined
  /** The search for damage, with the step that has caused it and the readings around it. */
  readonly inspection?: {
    readonly facts: StepRequest["facts"]
    readonly cause: ReplicaStep
    readonly before: MembersReading
    readonly after: MembersReading
    readonly differing: ReadonlyMap<string, ReadonlyArray<string>>
  }
  /** The replicas' states after the reading. */
  readonly states?: ReadonlyMap<string, CoordinatedState>
  /** False if the agent that has chosen the step does not look for damage. */
  readonly findsDamage?: boolean
}

type Guard = (step: ReplicaStep, evidence: StepEvidence) => ReplicaStep | undefined

/** The step, or the wait of the first guard that objects. */
export const guarded = (step: ReplicaStep, evidence: StepEvidence): ReplicaStep =>
  [
    stillOpening,
    copiesDamage,
    givesUpOneSide,
    inspectionFailed,
    settingsDiffer,
    inspectedTooEarly,
    removalUnproven,
    damageUnchecked
  ]
    .map((guard) => guard(step, evidence))
    .find((held) => held !== undefined) ?? step

const nextReading: ReplicaStep = { _tag: "Wait", summary: "waiting for the next reading" }
const blocked = (summary: string): ReplicaStep => ({ _tag: "Blocked", summary })

/**
 * Opening takes longer the more data a replica has, and a restart would only begin it again. `giveUpAfter` ends the
 * wait.
 */
const stillOpening: Guard = (step, { isOpening }) =>
  step._tag === "Host" && isOpening === true
    ? { _tag: "Wait", summary: `waiting for ${step.order.name} to open its data` }
    : undefined

/**
 * A new replica gets its data from the leader. If the leader n1 differs from n2, and n3 is dead, a copy of n1 would
 * outvote n2, which may be the only one that is right. So no move begins, and a learner that has been copied already
 * gets no vote.
 */
const copiesDamage: Guard = (step, { unsoundLeader }) => {
  const spreadsIt =
    step._tag === "Host"
      ? ["Prepare", "Start", "StopLearner"].includes(step.order._tag)
      : step._tag === "Change" && step.change._tag === "Promote"
  return unsoundLeader !== undefined && spreadsIt
    ? blocked(`waiting to ${step.summary}, because the leader ${unsoundLeader}`)
    : undefined
}

/** If only n3 has a client's write, a drain of n3 would delete the only copy of it. */
const givesUpOneSide: Guard = ({ summary }, { differingVoter: voter }) =>
  voter &&
  blocked(
    `waiting to ${summary}, because ${voter.name} differs from other voters; if its data is wrong, run coterie group discard ${voter.group} ${voter.name}, or else coterie group recover`
  )

const inspectionFailed: Guard = ({ summary }, { inspectionFailure: why }) =>
  why === undefined ? undefined : blocked(`waiting to ${summary}, because ${why}`)

const settingsDiffer: Guard = (step, { inspection }) => {
  const name = inspection?.after.members.find((member) =>
    step._tag === "Host"
      ? step.order._tag === "StopLearner" && step.order.name === member.name
      : step._tag === "Change" && step.change._tag === "Promote" && step.change.member === member.id
  )?.name
  if (inspection === undefined || name === undefined) return undefined
  const { settings } = inspection.facts.replicas.find((replica) => replica.name === name) ?? {}
  const names = blockingDifferences(inspection.differing.get(name) ?? [], settings)
  if (names.length === 0) return undefined
  return blocked(
    `${name} gets no vote, because it differs from the voters in ${listed(names)}; give its host the voters' settings`
  )
}

/** The inspection must come after the catch-up that a step relies on. */
const inspectedTooEarly: Guard = (step, { inspection }) => {
  if (inspection === undefined || step.summary === inspection.cause.summary) return undefined
  const { after, before } = inspection
  return trustsData(step, after) && !isAsCurrent(before, after) ? nextReading : undefined
}

const removalUnproven: Guard = (step, { states }) => {
  if (states === undefined || step._tag !== "Host") return undefined
  const { _tag, name } = step.order
  return (_tag === "Retire" || _tag === "Destroy") && !mayDelete(states.get(name)) ? nextReading : undefined
}

const damageUnchecked: Guard = (step, { findsDamage }) =>
  findsDamage === false && step._tag === "Host" && step.order._tag === "Destroy"
    ? blocked(`${step.order.name} is kept until the agent of a voter can look for damage, which needs keys`)
    : undefined

const isAsCurrent = (before: MembersReading, after: MembersReading): boolean =>
  after.members.every(
    ({ id, isCaughtUp }) => !isCaughtUp || before.members.some((one) => one.id === id && one.isCaughtUp)
  )

/** Whether the step gives a vote or the leadership, or gives up a replica that works. */
export const trustsData = (step: ReplicaStep, { members }: MembersReading): boolean => {
  if (step._tag === "Host") return step.order._tag === "StopLearner" || step.order._tag === "Destroy"
  if (step._tag !== "Change") return false
  const { change } = step
  return change._tag === "Remove"
    ? members.some(({ answers, id, isVoter }) => id === change.member && isVoter && answers)
    : change._tag !== "Admit"
}
