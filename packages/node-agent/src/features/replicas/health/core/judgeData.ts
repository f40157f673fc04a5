/** Decides what an inspection proves about the data of a group's replicas. */
import type { EngineReading, Finding } from "@coterie/election"
import { listed } from "@coterie/election/rules"

import { keepsMajority } from "../../model/core/identity.ts"
import { markOf, type Marks } from "../../model/core/marks.ts"
import type { Named } from "../../model/core/membershipRecord.ts"

export type DataVerdict =
  | { readonly _tag: "Damaged"; readonly reason: string }
  /** It differs from a majority that agrees, but nothing shows which side is right. */
  | { readonly _tag: "Outvoted"; readonly reason: string }
  /** It was compared with the others, and nothing is wrong with any of them. */
  | { readonly _tag: "Clean" }
  | { readonly _tag: "Unknown" }

/**
 * A corrupt file is proof, unless all copies share it. Any other sign may mislead: after one replica has dropped a row, a duplicate fails only on
 * the sound ones. So it takes two of three: failed writes, differing data, and a disk that was full.
 */
export const judgeData = (reading: EngineReading, replica: Named, marks: Marks): DataVerdict => {
  const { group, name } = replica
  const copies = reading.groups.find((one) => one.name === group)?.copies ?? []
  const voters = copies.filter(({ canLead }) => canLead).map(({ member }) => member)
  const findings = reading.findings.filter(({ evidence }) => evidence !== undefined)
  const isMajority = (names: ReadonlyArray<string>) => keepsMajority(voters, names)
  const wasFull = (member: string) => markOf(marks, { group, name: member }, "diskFull") !== undefined
  const isCredible = (member: string) =>
    !wasFull(member) &&
    !markOf(marks, { group, name: member }) &&
    witnessesOf(findings, member, "differs").length === 0
  const against = (kind: Kind) => witnessesOf(findings, name, kind)

  if (against("corrupt").length > 0) return { _tag: "Damaged", reason: "its database file is corrupt" }
  const signs = [
    wasFull(name) && "its disk was full",
    isMajority(against("failedWrites").filter(isCredible)) && "writes have failed there",
    isMajority(against("differs").filter(isCredible)) && differs
  ].filter((sign) => sign !== false)
  if (signs.length >= 2) return { _tag: "Damaged", reason: listed(signs) }
  if (isMajority(against("differs").filter(isCredible))) return { _tag: "Outvoted", reason: differs }
  const compared = copies.filter(({ state }) => state === "current").map(({ member }) => member)
  const isComplete =
    compared.includes(name) &&
    isMajority(compared) &&
    reading.unchecked.every(({ isLimit }) => isLimit === true)
  return { _tag: isComplete && findings.length === 0 ? "Clean" : "Unknown" }
}

const differs = "its data differs from that of the majority"

type Kind = NonNullable<Finding["evidence"]>["kind"]

const witnessesOf = (findings: ReadonlyArray<Finding>, member: string, kind: Kind): ReadonlyArray<string> =>
  findings.flatMap(({ evidence, members }) =>
    evidence?.kind === kind && members.includes(member) ? evidence.witnesses : []
  )

/** A rebuild would only copy such a fault. */
export const isCorruptEverywhere = ({ findings }: EngineReading): boolean =>
  findings.some(
    ({ evidence, members }) =>
      evidence?.kind === "corrupt" && evidence.witnesses.length === 0 && members.length > 1
  )
