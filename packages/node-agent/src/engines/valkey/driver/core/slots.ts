/** Sets of slots: as ranges for display and commands, and by owner according to most servers. */
import type { Shard, SlotRange } from "./replies.ts"

/** Slots of a cluster: 0 to 16383. */
export const slotCount = 16_384

export const toRanges = (slots: ReadonlyArray<number>): ReadonlyArray<SlotRange> => {
  const ranges: Array<{ first: number; last: number }> = []
  for (const slot of slots) {
    const range = ranges.at(-1)
    if (range !== undefined && range.last + 1 === slot) range.last = slot
    else ranges.push({ first: slot, last: slot })
  }
  return ranges
}

export const countSlots = (ranges: ReadonlyArray<SlotRange>): number =>
  ranges.reduce((sum, { first, last }) => sum + last - first + 1, 0)

export const hasSlot = (ranges: ReadonlyArray<SlotRange>, slot: number): boolean =>
  ranges.some(({ first, last }) => first <= slot && slot <= last)

/** Such as `0-99`, or `105`. */
export const formatRange = ({ first, last }: SlotRange): string => (first === last ? `${first}` : `${first}-${last}`)

/** Formats slots as ranges, such as `0-99, 105`. */
export const formatSlots = (slots: ReadonlyArray<number>): string => toRanges(slots).map(formatRange).join(", ")

/** The same, cut after the first ranges: `16 slots (1, 3, 5, 7, 9, ...)`. */
export const briefSlots = (slots: ReadonlyArray<number>): string => {
  const ranges = formatSlots(slots).split(", ")
  const shown = [...ranges.slice(0, 5), ...(ranges.length > 5 ? ["..."] : [])].join(", ")
  return `${slots.length} ${slots.length === 1 ? "slot" : "slots"} (${shown})`
}

/**
 * The shard that owns each slot in the eyes of more than half of the primaries, undefined where no shard has such a
 * majority. `views` are what the primaries that answered say; `primaries` is how many there are.
 */
export const majorityOwners = (
  views: ReadonlyArray<ReadonlyArray<Shard>>,
  primaries: number
): ReadonlyArray<string | undefined> => {
  const ids = [...new Set(views.flatMap((view) => view.map(({ id }) => id)))]
  const votes = views.map((view) => {
    const owners = new Int32Array(slotCount).fill(-1)
    for (const { id, slots } of view) {
      for (const { first, last } of slots) owners.fill(ids.indexOf(id), first, last + 1)
    }
    return owners
  })
  return Array.from({ length: slotCount }, (_, slot) => ids[majorityOf(votes, slot, primaries)])
}

/** The value that more than half of the voters have for the slot, -1 for none, by the vote of Boyer and Moore. */
const majorityOf = (votes: ReadonlyArray<Int32Array>, slot: number, voters: number): number => {
  let candidate = -1
  let lead = 0
  for (const vote of votes) {
    if (lead === 0) candidate = vote[slot] ?? -1
    lead += vote[slot] === candidate ? 1 : -1
  }
  let count = 0
  for (const vote of votes) if (vote[slot] === candidate) count += 1
  return 2 * count > voters ? candidate : -1
}
