import * as fc from "fast-check"
import { assert, it } from "vitest"

import { mapWith } from "../../../src/placement/core/persistent.ts"

it("every version of a map equals a copied Map, also after older versions were changed", async () => {
  const change = fc.record({ version: fc.nat(), key: fc.nat(140), value: fc.integer() })
  await fc.assert(
    fc.property(fc.constantFrom(0, 127, 128), fc.array(change, { maxLength: 12 }), (size, changes) => {
      const first = new Map(Array.from({ length: size }, (_, key) => [key, key]))
      const versions = [{ actual: first as ReadonlyMap<number, number>, expected: new Map(first) }]
      for (const { key, value, version } of changes) {
        const { actual, expected } = versions[version % versions.length]
        versions.push({ actual: mapWith(actual, key, value), expected: new Map(expected).set(key, value) })
      }
      const show = (map: ReadonlyMap<number, number>) =>
        JSON.stringify([
          map.size,
          [...map],
          [...map.keys()],
          [...map.values()],
          changes.map(({ key }) => [map.has(key), map.get(key)])
        ])
      for (const { actual, expected } of versions) assert.strictEqual(show(actual), show(expected))
    })
  )
})
