import type { SwimState } from "../swimState.ts"
/** Who may be a member. */
import { compareProcesses, isPresent } from "./memberKey.ts"
import type { MemberRecord } from "./memberRecord.ts"
import { shownAs, slotOf } from "./memberTable.ts"

/** Whether a member is shown already, or there is room for another. */
export const hasRoomFor = ({ options, table }: Pick<SwimState, "options" | "table">, id: string): boolean => {
  const slot = slotOf(table, id)
  const isShown = slot !== undefined && shownAs(table, slot) !== undefined
  return isShown || table.present + table.dead + table.left < options.membersMax
}

/** Why somebody may not be a member, with a sentence on what is wrong. */
export interface Ineligible {
  readonly reason: "version" | "not_admitted"
  readonly detail: string
}

/**
 * Why a process may not be a member: it and this node do not understand each other, it has no address, or a rule of the
 * application.
 */
export const refusal = (
  { admit, self }: Pick<SwimState, "admit" | "self">,
  record: MemberRecord
): Ineligible | undefined => {
  if (!understandEachOther(record, self)) return unintelligible(record, self)
  const detail = record.address === "" ? `${record.id} has no address` : admit(record)
  return detail === undefined ? undefined : { reason: "not_admitted", detail }
}

/**
 * Why nobody here does a push/pull with a process. One that is no member yet enters by it, whatever it says: it must
 * share a version with every member that is here, for it will talk to all of them.
 */
export const syncRefusal = (state: SwimState, record: MemberRecord): Ineligible | undefined => {
  const { records } = state.table
  const known = records[slotOf(state.table, record.id) ?? -1]
  if (known !== undefined && compareProcesses(known, record) === 0) return refusal(state, record)
  const isIncompatible = (member: MemberRecord | undefined, slot: number): boolean =>
    member !== undefined &&
    member.id !== record.id &&
    isPresent(shownAs(state.table, slot)) &&
    !understandEachOther(record, member)
  const incompatible = records.find(isIncompatible)
  return incompatible === undefined ? refusal(state, record) : unintelligible(record, incompatible)
}

/** Whether each understands the version that the other speaks. */
const understandEachOther = ({ versions: one }: MemberRecord, { versions: other }: MemberRecord): boolean =>
  one.current >= other.min && one.current <= other.max && other.current >= one.min && other.current <= one.max

const unintelligible = (record: MemberRecord, member: MemberRecord): Ineligible => ({
  reason: "version",
  detail: `${spoken(record)}, ${spoken(member)}`
})

const spoken = ({ id, versions: { current, max, min } }: MemberRecord): string =>
  `${id} speaks version ${current} and understands ${min} to ${max}`
