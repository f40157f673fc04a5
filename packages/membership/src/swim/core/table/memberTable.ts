/**
 * The table of members. Only this file changes it, so its counts and indices always match its entries.
 *
 * The table holds more than the application is told. Suppose that n1 hears "n9 is dead" and has never heard of n9. n1
 * must store that fact, or a late "n9 is alive" would bring n9 back. But it must not report the failure of a member
 * that never joined. So it stores the fact as a rumour, and reports n9 only when an announcement shows that n9 may be
 * alive.
 */
import { instanceHash } from "../messages.ts"
import type { Suspicion } from "../suspicion/suspicion.ts"
import { compareProcesses, type MemberKey, type MemberStanding } from "./memberKey.ts"
import type { Accusation, Departure, MemberRecord } from "./memberRecord.ts"
import { mix } from "./mix.ts"
import { holdSlot, releaseSlot, type Roster } from "./roster.ts"

/** The suspicion, death or departure of a member. A member that is simply alive has only its record. */
export interface Problem {
  readonly slot: number
  readonly fact: Accusation | Departure
  /** The fact is about a process that was never reported to the application, so the fact is not reported either. */
  readonly isRumour: boolean
  /** For a rumour: the standing that was last reported for an earlier process of the member, if any. */
  readonly lastReported?: "dead" | "left" | undefined
  /** When the fact was received, by the local monotonic clock, minus the age that came with it. */
  readonly sinceMillis: number
  readonly suspicion: Suspicion | undefined
}

/** The members as one node sees them. */
export interface MemberTable {
  readonly roster: Roster
  /** By slot: the member's newest announcement. Tables in one process share these objects. */
  readonly records: Array<MemberRecord | undefined>
  /** By slot, oldest first. */
  readonly problems: Map<number, Problem>
  /** The problems whose suspicion is running. */
  readonly suspicions: Set<Problem>
  /** Alive and suspect members, this node included: the n of all formulas. */
  present: number
  /** Suspect members among `present`. */
  suspects: number
  /** Members that are reported as dead. */
  dead: number
  /** Members that are reported as left. */
  left: number
  /** Members that are known only by rumour, and have never been reported. The option `ghostsMax` limits them. */
  rumoured: number
  /** A 32-bit hash of the processes and incarnations of `present`. It is equal in nodes that see the same members. */
  viewHash: number
}

/** A table without members. */
export const makeMemberTable = (roster: Roster): MemberTable => ({
  roster,
  records: [],
  problems: new Map(),
  suspicions: new Set(),
  present: 0,
  suspects: 0,
  dead: 0,
  left: 0,
  rumoured: 0,
  viewHash: 0
})

/** The slot of a member, or undefined if this table has no entry for it. */
export const slotOf = (table: MemberTable, id: string): number | undefined => {
  const slot = table.roster.slots.get(id)
  return slot !== undefined && isHeld(table, slot) ? slot : undefined
}

/** The greatest key that the table has for a slot, even if it is a rumour. */
export const keyAt = (table: MemberTable, slot: number): MemberKey | undefined =>
  table.problems.get(slot)?.fact ?? table.records[slot]

/** The standing that is reported to the application. Undefined for a member that is unknown or only rumoured. */
export const reportedAs = (table: MemberTable, slot: number): MemberStanding | undefined => {
  const problem = table.problems.get(slot)
  return problem === undefined ? table.records[slot]?.kind : problemReportedAs(problem)
}

/** The standing that is reported for a member with this problem. */
export const problemReportedAs = ({ fact, isRumour, lastReported }: Problem): MemberStanding | undefined =>
  isRumour ? lastReported : fact.kind

/** The announcement of the member's newest known process. Undefined until that announcement has arrived. */
export const recordAt = (table: MemberTable, slot: number): MemberRecord | undefined => {
  const record = table.records[slot]
  const problem = table.problems.get(slot)
  return record === undefined || problem === undefined || compareProcesses(record, problem.fact) === 0
    ? record
    : undefined
}

/** Stores an announcement, and returns its slot. The member's problem is replaced by `problem`, or else removed. */
export const putRecord = (table: MemberTable, record: MemberRecord, problem?: Problem): number => {
  const slot = slotOf(table, record.id) ?? holdSlot(table.roster, record.id)
  count(table, slot, -1)
  while (table.records.length <= slot) table.records.push(undefined)
  table.records[slot] = record
  setProblem(table, slot, problem)
  count(table, slot, 1)
  return slot
}

/** Stores a member's problem as the newest in the table, and returns its slot. */
export const putProblem = (table: MemberTable, id: string, make: (slot: number) => Problem): number => {
  const slot = slotOf(table, id) ?? holdSlot(table.roster, id)
  const problem = make(slot)
  count(table, slot, -1)
  setProblem(table, slot, problem)
  count(table, slot, 1)
  return slot
}

/** Forgets a member. */
export const forgetMember = (table: MemberTable, slot: number): void => {
  count(table, slot, -1)
  setProblem(table, slot, undefined)
  if (slot < table.records.length) table.records[slot] = undefined
  releaseSlot(table.roster, slot)
}

/**
 * Picks up to `count` different slots that are `wanted`, at random. It first draws slots, which needs no copy or
 * shuffle of the members. It scans all slots only if the table is small, or the draws find too few.
 */
export const pickSlots = (
  table: MemberTable,
  count: number,
  random: () => number,
  wanted: (slot: number) => boolean
): Array<number> => {
  const picked: Array<number> = []
  const size = table.records.length
  for (let draws = size > 8 ? 8 * count : 0; draws > 0 && picked.length < count; draws -= 1) {
    const slot = Math.floor(random() * size)
    if (!picked.includes(slot) && wanted(slot)) picked.push(slot)
  }
  if (picked.length === count) return picked
  const start = Math.floor(random() * size)
  const rest: Array<number> = []
  for (let offset = 0; offset < size; offset += 1) {
    const slot = (start + offset) % size
    if (!picked.includes(slot) && wanted(slot)) rest.push(slot)
  }
  while (picked.length < count && rest.length > 0) {
    picked.push(...rest.splice(Math.floor(random() * rest.length), 1))
  }
  return picked
}

/** Up to `count` other members that are alive and `wanted`, at random. */
export const pickAlive = (
  { selfSlot, table }: { readonly selfSlot: number; readonly table: MemberTable },
  count: number,
  random: () => number,
  wanted: (member: MemberRecord) => boolean = () => true
): ReadonlyArray<MemberRecord> => {
  const memberAt = (slot: number): MemberRecord | undefined =>
    slot !== selfSlot && reportedAs(table, slot) === "alive" ? table.records[slot] : undefined
  const slots = pickSlots(table, count, random, (slot) => {
    const member = memberAt(slot)
    return member !== undefined && wanted(member)
  })
  return slots.flatMap((slot) => memberAt(slot) ?? [])
}

const isHeld = (table: MemberTable, slot: number): boolean =>
  table.records[slot] !== undefined || table.problems.has(slot)

const setProblem = (table: MemberTable, slot: number, problem: Problem | undefined): void => {
  const before = table.problems.get(slot)
  if (before !== undefined) {
    table.problems.delete(slot)
    table.suspicions.delete(before)
  }
  if (problem === undefined) return
  table.problems.set(slot, problem)
  if (problem.suspicion !== undefined) table.suspicions.add(problem)
}

const count = (table: MemberTable, slot: number, by: 1 | -1): void => {
  const problem = table.problems.get(slot)
  const standing = reportedAs(table, slot)
  if (standing === "dead") table.dead += by
  else if (standing === "left") table.left += by
  else if (standing === undefined) table.rumoured += problem === undefined ? 0 : by
  else {
    table.present += by
    if (problem !== undefined) table.suspects += by
    // XOR is its own inverse, so this both adds and removes a member.
    table.viewHash ^= hashOf(table.records[slot], problem?.fact)
  }
}

/** Suspicions are not hashed. They come and go, and are no reason for a push/pull. */
const hashOf = (record: MemberRecord | undefined, fact: MemberKey | undefined): number => {
  const known = record ?? fact
  if (known === undefined) return 0
  const process = mix(mix(0x811c9dc5, instanceHash(known.instance)), known.generation >>> 0)
  return mix(mix(process, known.generation / 2 ** 32), known.incarnation)
}
