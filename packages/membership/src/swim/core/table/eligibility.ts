/** Who may be a member. */
import type { SwimState } from "../swimState.ts"
import { compareProcesses, isPresent } from "./memberKey.ts"
import type { MemberRecord } from "./memberRecord.ts"
import { reportedAs, slotOf } from "./memberTable.ts"

/** Whether the table has room for this member. A member that is already reported needs no more room. */
export const hasRoomFor = ({ options, table }: Pick<SwimState, "options" | "table">, id: string): boolean => {
  const slot = slotOf(table, id)
  const isReported = slot !== undefined && reportedAs(table, slot) !== undefined
  return isReported || table.present + table.dead + table.left < options.membersMax
}

/** Why a process may not be a member, with a sentence on what is wrong. */
export interface Ineligible {
  readonly reason: "version" | "not_admitted"
  readonly detail: string
}

/**
 * Why a process may not be a member: its protocol version is incompatible with this node's, it has no address, or the
 * application's rule refuses it.
 */
export const refusal = (
  { admit, self }: Pick<SwimState, "admit" | "self">,
  record: MemberRecord
): Ineligible | undefined => {
  if (!understandEachOther(record, self)) return versionMismatch(record, self)
  const detail = record.address === "" ? `${record.id} has no address` : admit(record)
  return detail === undefined ? undefined : { reason: "not_admitted", detail }
}

/**
 * Why this node refuses a push/pull with a process. An unknown process becomes a member through the push/pull, even if
 * it does not say that it is joining. It will then talk to all members, so its version must be compatible with each.
 */
export const syncRefusal = (state: SwimState, record: MemberRecord): Ineligible | undefined => {
  const { records } = state.table
  const known = records[slotOf(state.table, record.id) ?? -1]
  if (known !== undefined && compareProcesses(known, record) === 0) return refusal(state, record)
  const isIncompatible = (member: MemberRecord | undefined, slot: number): boolean =>
    member !== undefined &&
    member.id !== record.id &&
    isPresent(reportedAs(state.table, slot)) &&
    !understandEachOther(record, member)
  const incompatible = records.find(isIncompatible)
  return incompatible === undefined ? refusal(state, record) : versionMismatch(record, incompatible)
}

/** Whether each understands the version that the other speaks. */
const understandEachOther = ({ versions: one }: MemberRecord, { versions: other }: MemberRecord): boolean =>
  one.current >= other.min && one.current <= other.max && other.current >= one.min && other.current <= one.max

const versionMismatch = (record: MemberRecord, member: MemberRecord): Ineligible => ({
  reason: "version",
  detail: `${describeVersions(record)}, ${describeVersions(member)}`
})

const describeVersions = ({ id, versions: { current, max, min } }: MemberRecord): string =>
  `${id} speaks version ${current} and understands ${min} to ${max}`
