import * as fc from "fast-check"
import { assert, it } from "vitest"

import { EarliestFirst } from "../../../src/shards/core/EarliestFirst.ts"

it("offers the earliest entry after any pushes and pops", () =>
  fc.assert(
    fc.property(fc.array(fc.option(fc.nat(50), { freq: 3 }), { maxLength: 200, size: "max" }), (steps) => {
      const heap = new EarliestFirst()
      let sorted: Array<number> = []
      for (const atMillis of steps) {
        if (atMillis === null) heap.pop()
        else heap.push({ atMillis })
        sorted = atMillis === null ? sorted.slice(1) : [...sorted, atMillis].toSorted((one, other) => one - other)
        assert.strictEqual(heap.peek()?.atMillis, sorted[0])
      }
    })
  ))
