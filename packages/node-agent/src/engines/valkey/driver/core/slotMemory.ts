/**
 * How much memory each slot takes. Valkey reports only keys by slot and memory by server, so a server's data is shared
 * out by keys at first. A slot then keeps its estimate when it moves: otherwise large keys would look small among the
 * small keys of their new owner.
 */
import type { PrimaryView } from "./clusterView.ts"
import type { Reading, ReadingSlot } from "./slotLoads.ts"

type Slots = Reading["slots"]

/** Redis leaves the tables that hold the keys out of a slot's memory. They never take as much as the keys. */
const exactScaleMax = 2

/**
 * The slots of a new reading, each with its `memory`; the slots of a primary add up to its data. `before` is the last
 * result.
 */
export const estimateMemory = (before: Slots, read: Slots, primaries: ReadonlyArray<PrimaryView>): Slots => {
  const estimated = [...read]
  const byNode = Map.groupBy(read.entries(), ([, counted]) => counted?.node)
  for (const { id, usage } of primaries) {
    const own = (byNode.get(id) ?? []).flatMap(([slot, now]) => (now === undefined ? [] : [{ slot, now }]))
    const meanKey = usage.dataBytes / Math.max(1, sum(own.map(({ now }) => now.keys)))
    const guesses = own.map(({ now, slot }) => now.memory ?? carryOver(before[slot], now, meanKey))
    const scaleMax = own[0]?.now.memory === undefined ? Infinity : exactScaleMax
    const scale = Math.min(scaleMax, usage.dataBytes / Math.max(1, sum(guesses)))
    for (const [index, { now, slot }] of own.entries())
      estimated[slot] = { ...now, memory: scale * (guesses[index] ?? 0) }
  }
  return estimated
}

/** Keys that stayed keep their size, and new keys have the mean size. */
const carryOver = (old: ReadingSlot | undefined, now: ReadingSlot, meanKey: number): number => {
  if (old?.memory === undefined || old.memory === 0) return now.keys * meanKey
  const stayed = Math.min(old.keys, now.keys)
  return (old.memory * stayed) / old.keys + (now.keys - stayed) * meanKey
}

/** The slots after a job showed that those in `moved` take `ratio` times their estimate. */
export const rescale = (slots: Slots, moved: ReadonlyArray<number>, ratio: number): Slots => {
  const rescaled = [...slots]
  for (const slot of moved) {
    const old = slots[slot]
    if (old?.memory !== undefined) rescaled[slot] = { ...old, memory: old.memory * ratio }
  }
  return rescaled
}

const sum = (numbers: ReadonlyArray<number>): number => numbers.reduce((total, each) => total + each, 0)
