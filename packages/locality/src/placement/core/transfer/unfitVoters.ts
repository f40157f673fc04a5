/** The voters that an inspection rules out as leaders. */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { driverIdOf, whyMayNotLead, whyPassedOver } from "@coterie/election/rules"

import type { GroupStatus } from "../engineReading.ts"

/** By voter id. A `lagging` voter recovers by itself, and an `excluded` one needs an operator. */
export type UnfitVoters = ReadonlyMap<string, { readonly obstacle: "excluded" | "lagging"; readonly detail: string }>

/** Each is undefined if there is none. */
export interface Inspections {
  readonly fresh: EngineReading | undefined
  /** It says nothing about who responds and keeps up now. */
  readonly earlier: EngineReading | undefined
}

/** Under `combineGroups`, the id begins with the engine's name, and the reading's names don't. */
export const groupIn = ({ groups }: EngineReading, id: string): ReplicaGroup | undefined => {
  const called = (name: string) => groups.find((group) => driverIdOf(group) === name || group.name === name)
  return called(id) ?? called(id.slice(id.indexOf("/") + 1))
}

/** A voter that no inspection shows is not judged. */
export const findUnfit = ({ earlier, fresh }: Inspections, { group, self, voters }: GroupStatus): UnfitVoters =>
  new Map(
    voters.flatMap(({ id }) => {
      if (id === self) return []
      const [now, before] = [fresh, earlier].map((reading) => reading && faultsOf(reading, group, id))
      const lasting = now?.lasting ?? before?.lasting
      const detail = lasting ?? now?.present
      return detail === undefined
        ? []
        : [[id, { obstacle: lasting === undefined ? "lagging" : "excluded", detail }] as const]
    })
  )

const faultsOf = (reading: EngineReading, groupId: string, voter: string) => {
  const group = groupIn(reading, groupId)
  const member =
    reading.members.find(({ name }) => name === voter) ??
    reading.members.find(({ aliases }) => aliases?.includes(voter) === true)
  const replica = group?.copies.find((one) => one.member === (member?.name ?? voter))
  if (group === undefined || replica === undefined) return undefined
  // In many networks, a node can inspect only its own replica.
  const isHidden = replica.state === "unknown" && member?.silence !== undefined
  return {
    lasting: whyPassedOver(reading, group, replica.member),
    present: isHidden ? undefined : whyMayNotLead(reading, group, replica.member)
  }
}
