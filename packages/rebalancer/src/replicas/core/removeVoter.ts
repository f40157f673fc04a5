/** Takes a voter out of a group that has one too many, by the rules of `decommission`. */
import type { RemovalStep } from "@coterie/election"
import { nextRemovalStep } from "@coterie/election/rules"

import { isSound, type PlacedMember, type AssessedGroup } from "./AssessedGroup.ts"
import { blocked, change, type ReplicaStep, waitFor } from "./ReplicaStep.ts"

/** If the voter leads, it first hands over: to `heir` where that may lead. */
export const removeVoter = (old: PlacedMember, group: AssessedGroup, heir?: PlacedMember): ReplicaStep => {
  const others = group.voters.filter((voter) => voter !== old)
  const refusal = withoutSoundMajority(old, others)
  if (refusal !== undefined) return refusal
  const faults = group.reading.leader === old.id ? (group.facts.mayNotLead ?? []) : []
  const able = [...(heir === undefined ? [] : [heir]), ...others].filter(
    ({ name }) => !faults.some((fault) => fault.name === name)
  )
  if (able.length === 0 && faults.length > 0) return blocked(faults.map(({ why }) => why).join("; "))
  const successor = successorAmong(able)
  if (successor === undefined) return waitFor("another voter to catch up")
  const removal = { old, replacement: { ...successor, wasListed: true }, isDead: !old.answers }
  return asReplicaStep(nextRemovalStep(removal, { ...group.reading, members: group.members }))
}

/**
 * The first of these voters that may take over as leader. One on a drained node comes last, and one whose node is being
 * restarted never.
 */
export const successorAmong = (voters: ReadonlyArray<PlacedMember>): PlacedMember | undefined => {
  const fit = voters.filter((voter) => isSound(voter) && voter.node?.hasTurn !== true)
  return fit.find(({ node }) => node?.isDrained === false) ?? fit[0]
}

/** Refuses a removal after which damaged voters would be needed for a majority. */
export const withoutSoundMajority = (
  old: PlacedMember,
  others: ReadonlyArray<PlacedMember>
): ReplicaStep | undefined => {
  const damaged = others.filter(({ damage }) => damage !== undefined)
  return damaged.length > 0 && 2 * others.filter(isSound).length <= others.length
    ? keptForDamage(old.name, damaged)
    : undefined
}

export const keptForDamage = (name: string, damaged: ReadonlyArray<PlacedMember>): ReplicaStep =>
  blocked(`${name} is kept, because ${damaged.map((one) => `${one.name} is damaged: ${one.damage}`).join("; ")}`)

/** A blocker's remedy is left out, because it names the flags of `decommission`. */
export const asReplicaStep = (step: RemovalStep): ReplicaStep => {
  switch (step._tag) {
    case "Change":
      return change(step.change, step.summary)
    case "Wait":
      return waitFor(step.waitsFor)
    case "Blocked":
      return blocked(step.blockers.map(({ problem }) => problem).join("; "))
    case "Start":
    case "Done":
      return waitFor("the next reading")
  }
}
