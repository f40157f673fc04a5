/** Sets of slots, as ranges. */
import type { ClusterNode } from "@coterie/rebalancer/engine/valkey"

/** Ascending ranges; `first` and `last` are included. */
export type Ranges = ClusterNode["slots"]

/** Slots of a cluster: 0 to 16383. */
export const slotCount = 16_384

/** The id of the owner of each slot. Of two claims, the one with the higher epoch wins, as in the servers. */
export const ownersBy = (nodes: ReadonlyArray<ClusterNode>): ReadonlyArray<string | undefined> => {
  const owners = Array.from<string | undefined>({ length: slotCount })
  for (const { id, slots } of nodes.toSorted((a, b) => a.epoch - b.epoch))
    for (const { first, last } of slots) owners.fill(id, first, last + 1)
  return owners
}

/** The slots for which `keyOf` gives each key. */
export const rangesBy = <Key>(keyOf: (slot: number) => Key): ReadonlyMap<Key, Ranges> => {
  const found = new Map<Key, Array<Ranges[number]>>()
  for (let first = 0, last = 0; first < slotCount; first = last + 1) {
    const key = keyOf(first)
    for (last = first; last + 1 < slotCount && keyOf(last + 1) === key;) last += 1
    const ranges = found.get(key) ?? []
    ranges.push({ first, last })
    found.set(key, ranges)
  }
  return found
}

/** Such as "0-5460", or "0-99,105,..." for more than two ranges. */
export const rangesName = (ranges: Ranges): string =>
  [
    ...ranges.slice(0, 2).map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`)),
    ...(ranges.length > 2 ? ["..."] : [])
  ].join(",")

/** Such as "slot 7" or "slots 0-99". */
export const slotsName = (ranges: Ranges): string =>
  `${ranges.length === 1 && ranges[0]?.first === ranges[0]?.last ? "slot" : "slots"} ${rangesName(ranges)}`
