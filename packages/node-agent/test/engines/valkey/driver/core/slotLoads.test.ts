import { assert, describe, it } from "vitest"

import {
  hasLoads,
  loadsBetween,
  type Reading,
  readSlotStats,
  slotsAbove,
  spreadNodeStats,
  withoutNegligibleLoads
} from "../../../../../src/engines/valkey/driver/core/slotLoads.ts"
import { slotCount } from "../../../../../src/engines/valkey/driver/core/slots.ts"
import { redis7, valkey9 } from "../recorded.ts"

const idle = { cpu: 0, bytes: 0, keys: 0, node: "a" }

/** All slots idle on node a, but for those given. */
const reading = (atMillis: number, slots: Readonly<Record<number, object>> = {}): Reading => ({
  atMillis,
  slots: Array.from({ length: slotCount }, (_, slot) => ({ ...idle, ...slots[slot] })),
  keysOnly: []
})

describe("readSlotStats", () => {
  it("reads what 50 writes cost their slot, and only theirs", () => {
    const [before, after] = [valkey9.slotStats.before, valkey9.slotStats.after].map(readSlotStats)
    const grown = [...(after ?? [])].filter(([slot, { cpu }]) => cpu > (before?.get(slot)?.cpu ?? 0))
    assert.lengthOf(grown, 1)
    const [slot, { bytes, keys }] = grown[0] ?? assert.fail("no slot")
    assert.isAtLeast(bytes - (before?.get(slot)?.bytes ?? 0), 50 * 100)
    assert.strictEqual(keys, 1)
  })

  it("notices that statistics are off", () => {
    assert.isTrue(hasLoads(valkey9.slotStats.after))
    assert.isFalse(hasLoads(valkey9.slotStats.off))
    assert.strictEqual(
      [...readSlotStats(valkey9.slotStats.off).values()].reduce((sum, { keys }) => sum + keys, 0),
      1
    )
  })
})

describe("spreadNodeStats", () => {
  it("spreads the load of a server without statistics by slot evenly", () => {
    const counters = spreadNodeStats(redis7.info, [3, 5])
    const one = counters.get(3)
    const other = counters.get(5)
    assert.deepStrictEqual(one, other)
    assert.strictEqual(one?.keys, 50)
    assert.isAbove(one?.cpu ?? 0, 0)
    assert.isAbove(one?.bytes ?? 0, 0)
  })
})

describe("loadsBetween", () => {
  it("is what was added, per second, and the keys as they are", () => {
    const loads = loadsBetween(
      reading(1000, { 7: { cpu: 100, bytes: 5000, keys: 9 } }),
      reading(3000, { 7: { cpu: 900, bytes: 5500, keys: 4, memory: 77 } })
    )
    assert.deepStrictEqual(
      loads._tag === "Known" ? Array.from(loads.load.subarray(24, 36)) : loads,
      [0, 0, 0, 0, 400, 250, 4, 77, 0, 0, 0, 0]
    )
  })

  it("is unknown for slots that began to count anew, changed hands or have no owner", () => {
    const after = reading(3000, { 1: { cpu: 5 }, 2: { cpu: 900, node: "b" } })
    const loads = loadsBetween(reading(1000, { 1: { cpu: 100 }, 2: { cpu: 100 } }), {
      ...after,
      slots: after.slots.with(3, undefined)
    })
    assert.deepStrictEqual(loads, { _tag: "Unknown", slots: [1, 2, 3] })
  })
})

describe("withoutNegligibleLoads", () => {
  const owners = ["a", "a", "b"]

  const load = Float64Array.from([120, 5000, 5000, 7, 90, 5000, 4000, 8, 199, 9999, 9999, 9])

  it("counts a kind of load as none while no node has much of it", () => {
    assert.deepStrictEqual(
      Array.from(withoutNegligibleLoads(load, owners)),
      [120, 5000, 0, 0, 90, 5000, 0, 0, 199, 9999, 0, 0]
    )
  })

  it("counts any memory where memory is scarce", () => {
    assert.deepStrictEqual(Array.from(withoutNegligibleLoads(load, owners, true).subarray(0, 4)), [120, 5000, 0, 7])
  })
})

describe("slotsAbove", () => {
  it("finds the slots with too many keys", () => {
    assert.deepStrictEqual(slotsAbove(Float64Array.from([9, 9, 100, 9, 9, 9, 101, 9, 900, 900, 0, 900]), 100), [1])
  })
})
