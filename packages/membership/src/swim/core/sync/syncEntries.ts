/** What two nodes compare in a push/pull: a hash per bucket of members, then the entries of the buckets that differ. */
import { hashText } from "../../../platform/core/hashText.ts"
import { bucketsMax, type SyncEntry } from "../messages.ts"
import type { SwimState } from "../swimState.ts"
import type { MemberKey } from "../table/memberKey.ts"
import { recordAt, type MemberTable } from "../table/memberTable.ts"
import { mix } from "../table/mix.ts"

/** How many buckets a digest has: a power of two from 16 to `bucketsMax`, for about eight members in each. */
export const bucketCount = (members: number): number =>
  Math.min(bucketsMax, Math.max(16, 2 ** Math.ceil(Math.log2(Math.max(1, members / 8)))))

/** The bucket of a member. `buckets` must be a power of two. */
export const bucketOf = (id: string, buckets: number): number => hashText(id) & (buckets - 1)

/** One hash for each bucket, of its members' ids and keys. The order of the members does not matter. */
export const digestOf = (table: MemberTable, salt: number, buckets: number): Array<number> => {
  const sums = Array.from<number>({ length: buckets }).fill(0)
  for (const slot of heldSlots(table)) {
    const id = table.roster.ids[slot] ?? ""
    const bucket = bucketOf(id, buckets)
    const key = table.problems.get(slot)?.fact ?? table.records[slot]
    if (key !== undefined) sums[bucket] = ((sums[bucket] ?? 0) + hashKey(salt, id, key)) >>> 0
  }
  return sums
}

/** The slots for which the table has a record or a problem. */
export const heldSlots = function* (table: MemberTable): Generator<number> {
  for (const [slot, record] of table.records.entries()) if (record !== undefined) yield slot
  for (const slot of table.problems.keys()) if (table.records[slot] === undefined) yield slot
}

/**
 * The entry for a slot. A tombstone is sent without its record, because a peer that does not know the member has no use
 * for it.
 */
export const entryAt = ({ table }: SwimState, slot: number, nowMillis: number): SyncEntry => {
  const problem = table.problems.get(slot)
  return {
    record: problem === undefined || problem.fact.kind === "suspect" ? recordAt(table, slot) : undefined,
    doubt: problem?.fact,
    ageMillis: problem === undefined ? 0 : Math.max(0, nowMillis - problem.sinceMillis)
  }
}

const ranks = { alive: 0, suspect: 1, dead: 2, left: 3 } as const

const hashKey = (salt: number, id: string, key: MemberKey): number => {
  let hash = hashText(id, salt ^ 0x811c9dc5)
  hash = hashText(key.instance, hash)
  hash = mix(hash, key.generation >>> 0)
  hash = mix(hash, Math.floor(key.generation / 2 ** 32))
  return mix(mix(hash, key.incarnation), ranks[key.kind])
}
