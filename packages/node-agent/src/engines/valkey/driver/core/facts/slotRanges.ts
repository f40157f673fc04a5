/** Sets of slots, as ranges. */
import type { ClusterNode } from "../../ClusterSurvey.ts"
import { formatRange, slotCount } from "../slots.ts"

/** Ascending ranges; `first` and `last` are included. */
export type Ranges = ClusterNode["slots"]

/** Gives the id of a slot's owner. */
export type OwnerOf = (slot: number) => string | undefined

/** Of two claims, the one with the higher epoch wins, as in the servers. */
export const ownersBy = (nodes: ReadonlyArray<ClusterNode>): OwnerOf => {
  const ids: Array<string | undefined> = [undefined]
  const indexes = new Uint16Array(slotCount)
  for (const { id, slots } of nodes.toSorted((a, b) => a.epoch - b.epoch)) {
    for (const { first, last } of slots) indexes.fill(ids.length, first, last + 1)
    ids.push(id)
  }
  return (slot) => ids[indexes[slot] ?? 0]
}

/** All slots, cut wherever one of these ranges begins or ends. */
export const cutAt = (ranges: Ranges): Ranges => {
  const cuts = new Set([0, ...ranges.flatMap(({ first, last }) => [first, last + 1])])
  const firsts = [...cuts].filter((slot) => slot < slotCount).toSorted((a, b) => a - b)
  return firsts.map((first, index) => ({ first, last: (firsts[index + 1] ?? slotCount) - 1 }))
}

/** Joins the pieces by the key that `keyOf` gives to the first slot of each. */
export const rangesBy = <Key>(pieces: Ranges, keyOf: (slot: number) => Key): ReadonlyMap<Key, Ranges> => {
  const found = new Map<Key, Array<Ranges[number]>>()
  for (const { first, last } of pieces) {
    const key = keyOf(first)
    const ranges = found.get(key) ?? []
    const before = ranges.at(-1)?.last === first - 1 ? ranges.pop() : undefined
    ranges.push({ first: before?.first ?? first, last })
    found.set(key, ranges)
  }
  return found
}

/** Such as "0-5460", or "0-99,105,..." for more than two ranges. */
export const rangesName = (ranges: Ranges): string =>
  [...ranges.slice(0, 2).map(formatRange), ...(ranges.length > 2 ? ["..."] : [])].join(",")

/** Such as "slot 7" or "slots 0-99". */
export const slotsName = (ranges: Ranges): string =>
  `${ranges.length === 1 && ranges[0]?.first === ranges[0]?.last ? "slot" : "slots"} ${rangesName(ranges)}`
